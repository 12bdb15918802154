using System.Buffers.Binary;
using static Cluster.Commands.DumpFormatException;

namespace Cluster.Commands;

/// <summary>Adds the entries and groups of a payload to a stream. <see cref="DumpWriter"/> describes the layout.</summary>
internal sealed class StreamDumpReader(Keyspace keys, Collection to, DumpType type)
{
    public const int IdBytes = 16;
    public const long DeletedFlag = 1, SameFieldsFlag = 2;

    private readonly ByteBuffer _pack = keys.RentBuffer();
    private readonly ByteBuffer _text = keys.RentBuffer();
    private readonly ByteBuffer _groupName = keys.RentBuffer();
    private readonly ByteBuffer _fields = keys.RentBuffer();
    private readonly ByteBuffer _items = keys.RentBuffer();

    /// <summary>The group's pending entries that no consumer has named yet.</summary>
    private readonly HashTable _unowned = keys.Create(KeyType.Hash).Table;

    private StoredStream _stream = new(keys, to);

    public void Read(ref DumpInput input)
    {
        long before = _stream.Length;
        for (ulong nodes = input.Length(); nodes > 0; nodes--) ReadNode(ref input);
        ThrowUnless(input.Length() == (ulong)(_stream.Length - before));
        var last = ReadId(ref input);
        ThrowUnless(last >= _stream.LastId);
        _stream.LastId = last;
        if (type != DumpType.StreamWithoutCounters)
        {
            _ = ReadId(ref input); // The first ID follows from the entries.
            (_stream.MaxDeletedId, _stream.EntriesAdded) = (ReadId(ref input), (long)input.Length());
        }

        ThrowUnless(_stream.EntriesAdded >= 0);
        _stream.Save();
        for (ulong groups = input.Length(); groups > 0; groups--) ReadGroup(ref input);
    }

    private static StreamId ReadId(ref DumpInput input) => new(input.Length(), input.Length());

    private static StreamId IdOf(ReadOnlySpan<byte> bytes)
    {
        ThrowUnless(bytes.Length == IdBytes);
        return new StreamId(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[sizeof(ulong)..]));
    }

    private void ReadNode(ref DumpInput input)
    {
        var origin = IdOf(input.String(_text));
        var pack = new ListpackReader(keys, input.String(_pack));
        long entries = pack.Integer() + pack.Integer();
        _fields.Clear();
        for (long fields = pack.Integer(); fields > 0; fields--) StoredStream.AppendItem(_fields, pack.String(_text));
        ThrowUnless(pack.Integer() == 0);
        for (; entries > 0; entries--)
        {
            long flags = pack.Integer();
            var id = new StreamId(origin.Millis + (ulong)pack.Integer(), origin.Sequence + (ulong)pack.Integer());
            bool hasSameFields = (flags & SameFieldsFlag) != 0;
            if (hasSameFields) input.Expand(_fields.Length);
            ReadItems(ref pack, hasSameFields);
            _ = pack.Integer(); // The number of its elements, for readers that go backwards.
            if ((flags & DeletedFlag) != 0) continue;
            ThrowUnless(id > _stream.LastId && _items.Length > 0);
            _stream.Add(id, _items.Span);
        }

        ThrowUnless(pack.IsAtEnd);
    }

    private void ReadItems(ref ListpackReader pack, bool hasSameFields)
    {
        _items.Clear();
        long ownFields = hasSameFields ? 0 : pack.Integer();
        for (int at = 0; hasSameFields ? at < _fields.Length : ownFields-- > 0;)
        {
            StoredStream.AppendItem(_items, hasSameFields ? StoredStream.ReadItem(_fields.Span, ref at) : pack.String(_text));
            StoredStream.AppendItem(_items, pack.String(_text));
        }
    }

    /// <summary>A later part of a stream may repeat a group or consumer, with further pending entries.</summary>
    private void ReadGroup(ref DumpInput input)
    {
        var name = input.String(_groupName);
        var last = ReadId(ref input);
        long entriesRead = type == DumpType.StreamWithoutCounters ? _stream.AddedUpTo(last) : (long)input.Length();
        bool isKnown = ConsumerGroup.TryFind(_stream, name, out var group);
        ThrowUnless(entriesRead >= StoredStream.Unknown && (to.Existed || !isKnown));
        if (!isKnown) group = ConsumerGroup.Create(ref _stream, name, last, entriesRead);

        Span<byte> delivery = stackalloc byte[2 * sizeof(long)];
        for (ulong pending = input.Length(); pending > 0; pending--)
        {
            var id = input.Take(IdBytes);
            input.Take(sizeof(long)).CopyTo(delivery);
            BinaryPrimitives.WriteUInt64LittleEndian(delivery[sizeof(long)..], input.Length());
            ThrowUnless(_unowned.Set(id, delivery));
        }

        for (ulong consumers = input.Length(); consumers > 0; consumers--) ReadConsumer(ref input, ref group);
        ThrowUnless(_unowned.Count == 0);
    }

    private void ReadConsumer(scoped ref DumpInput input, scoped ref ConsumerGroup group)
    {
        var name = input.String(_text);
        if (group.TryFindConsumer(name, out var consumer)) ThrowUnless(to.Existed);
        else consumer = group.AddConsumer(ref _stream, name);
        long seenAt = input.Integer(sizeof(long));
        long activeAt = type == DumpType.Stream ? input.Integer(sizeof(long)) : seenAt;
        group.SaveConsumer(name, consumer with { SeenAt = seenAt, ActiveAt = activeAt });
        for (ulong pending = input.Length(); pending > 0; pending--)
        {
            var id = input.Take(IdBytes);
            ThrowUnless(_unowned.TryFind(id, out var delivery));
            long at = DumpFormat.IntegerOf(delivery.Value[..sizeof(long)]), times = DumpFormat.IntegerOf(delivery.Value[sizeof(long)..]);
            group.SetPending(IdOf(id), new PendingEntry(consumer.Number, at, times));
            _unowned.Remove(id);
        }
    }
}
