using Cluster.Commands.Collections;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Dump;

internal readonly record struct StreamCounters(StreamId Last, StreamId MaxDeleted, long Added);

/// <summary>
/// Receives the content of one value, whatever its encoding. Spans are valid during the call. Times are ms since 1970.
/// A stream is its entries, its counters, and its groups. Each group is followed by its consumers, and each consumer by what it owns.
/// Its released entries come last. After the groups follow the state of the producers, which may come again, and their IDs.
/// A later part of a stream has counters again, and may repeat the last group and consumer.
/// </summary>
internal interface IValueSink
{
    /// <summary>A whole string, the canonical text of a JSON document, or one element of a list, set, hash or sorted set.</summary>
    /// <param name="value">That of a field, or a score as a little-endian double.</param>
    /// <param name="expiresAt">That of a field; 0 for never.</param>
    void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value = default, long expiresAt = 0);

    /// <param name="items">See <see cref="StoredStream.AppendItem"/>.</param>
    void Entry(StreamId id, scoped ReadOnlySpan<byte> items);

    void Counters(StreamCounters counters);

    void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead);

    void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt);

    void Pending(StreamId id, long deliveredAt, long deliveries);

    /// <summary>A pending entry of the group that has no owner. They come in the order of their release.</summary>
    void Released(StreamId id, long deliveries);

    void Producers(ProducerState state);

    /// <summary>Those of one producer come together, oldest first.</summary>
    void Idempotent(scoped IdempotentId id);
}
