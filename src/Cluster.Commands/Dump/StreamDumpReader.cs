using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Commands.Streams;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>Decodes one stream. <see cref="StreamEncoder"/> describes the layout.</summary>
internal struct StreamDumpReader(DumpType type, ByteBuffer node, ByteBuffer text, ByteBuffer fields, ByteBuffer items)
{
    public const int IdBytes = 16;
    public const long DeletedFlag = 1, SameFieldsFlag = 2;

    private StreamId _first, _last;
    private long _length;

    private record struct Delivery(StreamId Id, long At, long Count) : IComparable<Delivery>
    {
        /// <summary>The count once a consumer, or the list of released entries, has named the entry.</summary>
        public const long Owned = -1;

        public readonly int CompareTo(Delivery other) => Id < other.Id ? -1 : Id == other.Id ? 0 : 1;
    }

    public void Read<T>(ref DumpInput input, ref T to) where T : IValueSink
    {
        for (ulong nodes = input.Length(); nodes > 0; nodes--) ReadNode(ref input, ref to);
        input.Length(); // Old releases have stored wrong lengths. The entries decide.
        var counters = new StreamCounters(ReadId(ref input), StreamId.Zero, _length);
        if (type != DumpType.StreamWithoutCounters)
        {
            ReadId(ref input); // The first ID follows from the entries.
            counters = counters with { MaxDeleted = ReadId(ref input), Added = (long)input.Length() };
        }

        ThrowUnless(counters.Last >= _last && counters.Added >= 0);
        _last = counters.Last;
        to.Counters(counters);
        for (ulong groups = input.Length(); groups > 0; groups--) ReadGroup(ref input, ref to);
        if (type >= DumpType.StreamWithProducers) ReadProducers(ref input, ref to);
    }

    private static StreamId ReadId(ref DumpInput input) => new(input.Length(), input.Length());

    private static StreamId IdOf(ReadOnlySpan<byte> bytes)
    {
        ThrowUnless(bytes.Length == IdBytes);
        return new StreamId(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[sizeof(ulong)..]));
    }

    /// <summary>Reads an ID, and returns its delivery. Each can be taken once.</summary>
    private static Delivery Take(scoped Span<Delivery> deliveries, scoped ref DumpInput input)
    {
        int index = deliveries.BinarySearch(new Delivery(IdOf(input.Take(IdBytes)), 0, 0));
        ThrowUnless(index >= 0 && deliveries[index].Count >= 0);
        var delivery = deliveries[index];
        deliveries[index].Count = Delivery.Owned;
        return delivery;
    }

    private void ReadNode<T>(ref DumpInput input, ref T to) where T : IValueSink
    {
        var origin = IdOf(input.String(text));
        var bytes = input.String(node);
        if (input.HasSkipped) return;
        var pack = new ListpackReader(input.Keys, bytes);
        long entries = pack.Integer() + pack.Integer();
        fields.Clear();
        for (long left = pack.Integer(); left > 0; left--) StoredStream.AppendItem(fields, pack.String(text));
        ThrowUnless(pack.Integer() == 0);
        for (; entries > 0; entries--)
        {
            long flags = pack.Integer();
            var id = new StreamId(origin.Millis + (ulong)pack.Integer(), origin.Sequence + (ulong)pack.Integer());
            bool hasSameFields = (flags & SameFieldsFlag) != 0;
            if (hasSameFields) input.Expand(fields.Length);
            ReadItems(ref pack, hasSameFields);
            _ = pack.Integer(); // The number of its elements, for readers that go backwards.
            if ((flags & DeletedFlag) != 0) continue;
            ThrowUnless(id > _last && items.Length > 0);
            if (_length++ == 0) _first = id;
            to.Entry(_last = id, items.Span);
        }

        ThrowUnless(pack.IsAtEnd);
    }

    private readonly void ReadItems(ref ListpackReader pack, bool hasSameFields)
    {
        items.Clear();
        long ownFields = hasSameFields ? 0 : pack.Integer();
        for (int at = 0; hasSameFields ? at < fields.Length : ownFields-- > 0;)
        {
            StoredStream.AppendItem(items, hasSameFields ? StoredStream.ReadItem(fields.Span, ref at) : pack.String(text));
            StoredStream.AppendItem(items, pack.String(text));
        }
    }

    private readonly void ReadGroup<T>(ref DumpInput input, ref T to) where T : IValueSink
    {
        var name = input.String(text);
        var last = ReadId(ref input);
        long entriesRead = type != DumpType.StreamWithoutCounters ? (long)input.Length()
            : last == _last || _length == 0 ? _length
            : last > _first ? StoredStream.Unknown
            : last == _first ? 1 : 0;
        ThrowUnless(entriesRead >= StoredStream.Unknown);
        to.Group(name, last, entriesRead);

        items.Clear();
        for (ulong pending = input.Length(); pending > 0; pending--)
            items.Append(MemoryMarshal.AsBytes([new Delivery(IdOf(input.Take(IdBytes)), input.Integer(8), (long)input.Length())]));
        var deliveries = MemoryMarshal.Cast<byte, Delivery>(items.Span);
        input.Keys?.Spend(deliveries.Length);
        deliveries.Sort();
        for (ulong consumers = input.Length(); consumers > 0; consumers--)
        {
            name = input.String(text);
            long seenAt = input.Integer(sizeof(long));
            to.Consumer(name, seenAt, type >= DumpType.Stream ? input.Integer(sizeof(long)) : seenAt);
            for (ulong owned = input.Length(); owned > 0; owned--)
            {
                var (id, at, count) = Take(deliveries, ref input);
                to.Pending(id, at, count);
            }
        }

        for (ulong released = type == DumpType.StreamWithReleases ? input.Length() : 0; released > 0; released--)
        {
            var (id, _, count) = Take(deliveries, ref input);
            to.Released(id, count);
        }

        foreach (var delivery in deliveries) ThrowUnless(delivery.Count == Delivery.Owned);
    }

    private readonly void ReadProducers<T>(ref DumpInput input, ref T to) where T : IValueSink
    {
        var state = new ProducerState((long)input.Length(), (long)input.Length());
        ThrowUnless(state.IsValid);
        to.Producers(state);
        for (ulong producers = input.Length(); producers > 0; producers--)
        {
            var producer = fields.Assign(input.String(text));
            for (ulong ids = input.Length(); ids > 0; ids--)
            {
                var name = items.Assign(input.String(text));
                to.Idempotent(new IdempotentId(producer, name, ReadId(ref input)));
            }
        }

        state = state with { Added = (long)input.Length(), Duplicates = (long)input.Length() };
        ThrowUnless(state.IsValid);
        to.Producers(state);
    }
}
