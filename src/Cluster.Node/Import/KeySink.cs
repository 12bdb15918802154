using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Streams;

namespace Cluster.Node.Import;

/// <summary>A key without its value.</summary>
/// <param name="expiresAt">In ms since 1970; 0 for never.</param>
internal readonly ref struct KeyHeader(int database, ReadOnlySpan<byte> name, DumpType type, long expiresAt)
{
    public int Database { get; init; } = database;

    public ReadOnlySpan<byte> Name { get; init; } = name;

    public KeyType Type => DumpTypes.KeyTypeOf(type)!.Value;

    public bool HasFieldTimes => type.HasFieldTimes();

    public bool HasStreamOptions => type.HasStreamOptions();

    public long ExpiresAt => expiresAt;
}

/// <summary>Receives the keys of a file, a source or a cluster, one at a time. This base class drops them, which checks a file.</summary>
internal class KeySink
{
    public static readonly IValueSink Nowhere = new NoValue();

    /// <summary>The key counts only after <see cref="End"/>. A key that is begun before that takes its place.</summary>
    public virtual IValueSink Begin(scoped in KeyHeader key) => Nowhere;

    /// <summary>More of a large key will follow.</summary>
    public virtual void EndPart() { }

    public virtual void End(scoped in KeyHeader key) { }

    /// <summary>The key that was begun cannot be completed.</summary>
    public virtual void Abandon() { }

    public virtual void AddString(scoped in KeyHeader key, scoped ReadOnlySpan<byte> value)
    {
        Begin(key).Element(value);
        End(key);
    }

    public virtual void AddLibrary(byte[] source) { }

    private sealed class NoValue : IValueSink
    {
        public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value, long expiresAt) { }

        public void Entry(StreamId id, scoped ReadOnlySpan<byte> items) { }

        public void Counters(StreamCounters counters) { }

        public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead) { }

        public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt) { }

        public void Pending(StreamId id, long deliveredAt, long deliveries) { }

        public void Released(StreamId id, long deliveries) { }

        public void Producers(ProducerState state) { }

        public void Idempotent(scoped IdempotentId id) { }
    }
}
