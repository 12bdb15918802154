using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Json;
using Cluster.Commands.SortedSets;
using Cluster.Commands.Streams;
using Cluster.Storage.Levels;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>Adds the content of a payload to a collection. A member that it has already makes the payload invalid.</summary>
internal struct CollectionLoader(Keyspace keys, Collection to, DumpType type) : IValueSink
{
    private const string IdempotentStream = "a stream with idempotent producers";

    private readonly SortedSet _sorted = new(keys, to);
    private readonly ByteBuffer _group = keys.RentBuffer();

    /// <summary>The entries of a new table, which gets them all at the end. A field's time needs the field at once.</summary>
    private readonly ByteBuffer? _entries = to.Existed || type.HasFieldTimes() ? null : keys.RentBuffer();

    private StoredStream _stream = to.Type == KeyType.Stream ? new(keys, to) : default;
    private ulong _consumer;
    private IdempotentIds? _ids;

    /// <summary>The collection can be empty all the same, if its fields have expired.</summary>
    private bool _hasContent;

    public readonly void Complete() => ThrowUnless(_hasContent && (_entries is not { Length: > 0 } || to.Table.TryFill(_entries.Span)));

    public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value, long expiresAt)
    {
        _hasContent =  true;
        if (to.Type == KeyType.List) to.Tree.InsertAt(to.Tree.Count, element);
        else if (to.Type == KeyType.Json) StoredJson.Fill(keys, to, element.ToArray());
        else if (_entries is not null) _entries.Append(Cluster.Commands.Collections.Entry.Encode(keys, to.Pages, element, value));
        else if (to.Type == KeyType.SortedSet) ThrowUnless(_sorted.Add(element, BinaryPrimitives.ReadDoubleLittleEndian(value)));
        else ThrowUnless(to.Table.Set(element, value));
        if (_entries is not null && to.Type == KeyType.SortedSet)
            _sorted.PutOrder(element, BinaryPrimitives.ReadDoubleLittleEndian(value));
        if (expiresAt != 0) to.Expiries.Set(element, DumpFormat.ExpiryOf(keys, expiresAt));
    }

    public void Entry(StreamId id, scoped ReadOnlySpan<byte> items)
    {
        ThrowUnless(id > _stream.LastId);
        _stream.Add(id, items);
    }

    public void Counters(StreamCounters counters)
    {
        ThrowUnless(counters.Last >= _stream.LastId);
        (_stream.LastId, _stream.MaxDeletedId, _stream.EntriesAdded) = counters;
        _stream.SaveCounters();
        _hasContent =  true;
    }

    public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead)
    {
        if (ConsumerGroup.TryFind(_stream, _group.Assign(name), out _)) ThrowUnless(to.Existed);
        else ConsumerGroup.Create(ref _stream, name, last, entriesRead);
    }

    public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt)
    {
        ConsumerGroup.TryFind(_stream, _group.Span, out var group);
        if (group.TryFindConsumer(name, out var consumer)) ThrowUnless(to.Existed);
        else consumer = group.AddConsumer(ref _stream, name);
        group.SaveConsumer(name, consumer with { SeenAt = seenAt, ActiveAt = activeAt });
        _consumer = consumer.Number;
    }

    public readonly void Pending(StreamId id, long deliveredAt, long deliveries) =>
        SetPending(id, new PendingEntry(_consumer, deliveredAt, deliveries));

    public readonly void Released(StreamId id, long deliveries)
    {
        keys.Require(Feature.StreamOptions, "a stream with released entries");
        SetPending(id, PendingEntry.Released(deliveries));
    }

    public void Producers(ProducerState state)
    {
        if (state != ProducerState.Default) keys.Require(Feature.StreamOptions, IdempotentStream);
        // The counters follow the IDs, and a stream that has IDs must have counted them.
        _stream.SetProducers(state with { Added = Math.Max(state.Added, _ids?.Count ?? 0) });
        _ids = null;
    }

    public void Idempotent(scoped IdempotentId id)
    {
        keys.Require(Feature.StreamOptions, IdempotentStream);
        ThrowUnless(!id.Producer.IsEmpty && !id.Name.IsEmpty);
        _ids ??= new IdempotentIds(_stream);
        if (!_ids.Value.HasExpired(id.Entry)) _ids.Value.Add(id);
    }

    private readonly void SetPending(StreamId id, PendingEntry pending)
    {
        ConsumerGroup.TryFind(_stream, _group.Span, out var group);
        // No change can say that a deleted entry is pending.
        if (to.Notes.IsOn && !_stream.TryFind(id, out _)) to.Notes.IsReplaced = true;
        group.SetPending(id, pending);
    }
}
