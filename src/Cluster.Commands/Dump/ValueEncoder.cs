using Cluster.Commands.Collections;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Dump;

/// <summary>Encodes one value after the other, in the encodings of <see cref="DumpTypes.For"/>.</summary>
/// <param name="keys">Those of the command whose work this is, if any.</param>
/// <param name="earlierParts">If given, a large collection is cut into payloads for RESTORE with APPEND. It gets all but the last.</param>
internal sealed class ValueEncoder(Keyspace? keys = null, DumpPartHandler? earlierParts = null) : IValueSink
{
    /// <summary>A shard adds that many elements without leaving its actor (C19).</summary>
    public const int PartElementsMax = 2048;

    private const int PartBytesAim = 1 << 20;

    private readonly ByteBuffer _header = new();
    private StreamEncoder? _stream;

    public DumpType Type { get; private set; }

    /// <summary>The elements, or the nodes of a stream. A writer of files may take the bytes away at any time.</summary>
    public CountedBytes Body { get; } = new();

    public long Bytes => Body.Length + (_stream?.GroupBytes ?? 0);

    /// <summary>The elements, entries, groups and so on in the current part.</summary>
    public long Elements { get; private set; }

    public void Begin(DumpType type)
    {
        Body.Clear();
        (Type, Elements, Body.Count) = (type, 0, 0);
        _stream = DumpTypes.KeyTypeOf(type) == KeyType.Stream ? new StreamEncoder(type, Body) : null;
    }

    public void Element(scoped ReadOnlySpan<byte> element, scoped ReadOnlySpan<byte> value = default, long expiresAt = 0)
    {
        MakeRoom(element.Length + value.Length);
        if (Type == DumpType.Json)
        {
            JsonDump.Append(Body, element);
            return;
        }

        if (Type == DumpType.ExpiringHash) Body.AppendLength((ulong)expiresAt);
        Body.Next().AppendString(element);
        if (Type == DumpType.SortedSet) Body.Append(value);
        else if (Type >= DumpType.Hash) Body.AppendString(value);
        if (Type == DumpType.ValkeyExpiringHash) Body.AppendInteger(expiresAt == 0 ? -1 : expiresAt, sizeof(long));
    }

    public void Entry(StreamId id, scoped ReadOnlySpan<byte> items)
    {
        MakeRoom(items.Length);
        _stream!.Entry(id, items);
    }

    public void Counters(StreamCounters counters) => _stream!.Counters = counters;

    public void Group(scoped ReadOnlySpan<byte> name, StreamId last, long entriesRead)
    {
        MakeRoom(name.Length);
        _stream!.Group(name, last, entriesRead);
    }

    public void Consumer(scoped ReadOnlySpan<byte> name, long seenAt, long activeAt)
    {
        MakeRoom(name.Length);
        _stream!.Consumer(name, seenAt, activeAt);
    }

    public void Pending(StreamId id, long deliveredAt, long deliveries)
    {
        MakeRoom(0);
        _stream!.Pending(id, deliveredAt, deliveries);
    }

    public void Released(StreamId id, long deliveries)
    {
        MakeRoom(0);
        _stream!.Released(id, deliveries);
    }

    public void Producers(ProducerState state) => _stream!.Producers = state;

    public void Idempotent(scoped IdempotentId id)
    {
        MakeRoom(id.Producer.Length + id.Name.Length);
        _stream!.Idempotent(id);
    }

    /// <summary>Completes <see cref="Body"/>.</summary>
    public void End() => _stream?.End();

    /// <summary>What stands before <see cref="Body"/>.</summary>
    /// <param name="isWide">It has the same size for any count, so that it can be overwritten.</param>
    public void AppendHeader(ByteBuffer to, bool isWide = false)
    {
        // The fields' times count from this one, plus 1.
        if (Type == DumpType.ExpiringHash) to.AppendInteger(1, sizeof(long));
        if (Type is not (DumpType.String or DumpType.Json)) to.AppendLength(Body.Count, isWide);
    }

    /// <summary>Ends the value, or its part, as a payload of DUMP.</summary>
    public ReadOnlySpan<byte> EndPayload()
    {
        End();
        _header.Assign([(byte)Type]);
        AppendHeader(_header);
        Body.Splice(0, 0, _header.Span);
        DumpFormat.AppendFooter(keys, Body, Type.FirstVersion());
        return Body.Span;
    }

    private void MakeRoom(int bytes)
    {
        keys?.Spend(1 + bytes / 256);
        if (earlierParts is not null && Elements > 0 && (Elements >= PartElementsMax || Bytes + bytes > PartBytesAim))
        {
            earlierParts(EndPayload());
            Body.Clear();
            (Elements, Body.Count) = (0, 0);
        }

        // With room for the frame, a large element does not double the buffer.
        if (bytes > PartBytesAim) Body.GetSpan(bytes + 256);
        Elements++;
    }
}
