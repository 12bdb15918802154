using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Dump;

/// <summary>
/// A stream is its nodes, its counters and its groups. A node is the ID that its entries are relative to, and a listpack. That begins with
/// the numbers of live and deleted entries and with the fields that entries may share. A group lists its pending entries with their
/// deliveries, then its consumers with the IDs that they own, and then the released IDs. The producers come last: two limits, each
/// producer's idempotent IDs, and two counts. An older type has no producers, and gives the released entries to a consumer of their own.
/// </summary>
internal sealed class StreamEncoder(DumpType type, CountedBytes nodes)
{
    private const int NodeBytesAim = 4096;

    private readonly ListpackWriter _pack = new(new ByteBuffer());
    private readonly ByteBuffer _shared = new();
    private readonly CountedBytes _groups = new(), _pending = new(), _consumers = new(), _owned = new();
    private readonly CountedBytes _released = new(), _producers = new(), _ids = new();
    private byte[]? _producer;
    private bool _hasUnnamedConsumer;
    private (byte[] Name, StreamId Last, long EntriesRead)? _group;
    private (byte[] Name, long SeenAt, long ActiveAt)? _consumer;
    private StreamId _first, _origin;
    private long _length;
    private int _inNode;

    public StreamCounters Counters { get; set; }

    public ProducerState Producers { get; set; } = ProducerState.Default;

    public long GroupBytes =>
        (long)_groups.Length + _pending.Length + _consumers.Length + _owned.Length + _released.Length + _producers.Length + _ids.Length;

    public void Entry(StreamId id, ReadOnlySpan<byte> items)
    {
        int fields = StoredStream.CountItems(items) / 2;
        if (_length++ == 0) _first = id;
        if (_inNode++ == 0) BeginNode(id, items, fields);
        Counters = Counters with { Last = id, Added = Counters.Added + 1 };
        bool hasSameFields = HasSharedFields(items);
        _pack.Integer(hasSameFields ? StreamDumpReader.SameFieldsFlag : 0);
        _pack.Integer((long)(id.Millis - _origin.Millis));
        _pack.Integer((long)(id.Sequence - _origin.Sequence));
        if (!hasSameFields) _pack.Integer(fields);
        for (int at = 0; at < items.Length;)
        {
            var field = StoredStream.ReadItem(items, ref at);
            if (!hasSameFields) _pack.String(field);
            _pack.String(StoredStream.ReadItem(items, ref at));
        }

        _pack.Integer(hasSameFields ? 3 + fields : 4 + 2 * fields);
        if (_inNode == StoredStream.BlockEntries || _pack.Length >= NodeBytesAim) EndNode();
    }

    public void Group(ReadOnlySpan<byte> name, StreamId last, long entriesRead)
    {
        if (_group is { } open && name.SequenceEqual(open.Name)) return;
        EndGroup();
        (_group, _consumer, _hasUnnamedConsumer) = ((name.ToArray(), last, entriesRead), null, false);
    }

    public void Consumer(ReadOnlySpan<byte> name, long seenAt, long activeAt)
    {
        if (_consumer is { } open && name.SequenceEqual(open.Name)) return;
        EndConsumer();
        _consumer = (name.ToArray(), seenAt, activeAt);
        _hasUnnamedConsumer |= name.IsEmpty;
    }

    public void Pending(StreamId id, long deliveredAt, long deliveries) => AddPending(_owned, id, deliveredAt, deliveries);

    public void Released(StreamId id, long deliveries) => AddPending(_released, id, deliveredAt: 0, deliveries);

    public void Idempotent(IdempotentId id)
    {
        if (type != DumpType.StreamWithReleases) return;
        if (_producer is null || !id.Producer.SequenceEqual(_producer))
        {
            EndProducer();
            _producer = id.Producer.ToArray();
        }

        _ids.Next().AppendString(id.Name);
        AppendId(_ids, id.Entry);
    }

    /// <summary>Appends what follows the nodes. A further part continues with the same group and consumer.</summary>
    public void End()
    {
        if (_inNode > 0) EndNode();
        nodes.AppendLength((ulong)_length);
        AppendId(nodes, Counters.Last);
        if (type != DumpType.StreamWithoutCounters)
        {
            AppendId(nodes, _first);
            AppendId(nodes, Counters.MaxDeleted);
            nodes.AppendLength((ulong)Counters.Added);
        }

        EndGroup();
        _groups.MoveTo(nodes);
        _length = 0;
        if (type != DumpType.StreamWithReleases) return;
        EndProducer();
        nodes.AppendLength((ulong)Producers.Seconds);
        nodes.AppendLength((ulong)Producers.IdsMax);
        _producers.MoveTo(nodes);
        nodes.AppendLength((ulong)Producers.Added);
        nodes.AppendLength((ulong)Producers.Duplicates);
    }

    private static void AppendId(ByteBuffer to, StreamId id)
    {
        to.AppendLength(id.Millis);
        to.AppendLength(id.Sequence);
    }

    private static void AppendRawId(ByteBuffer to, StreamId id) =>
        BinaryPrimitives.WriteUInt128BigEndian(to.Reserve(StreamDumpReader.IdBytes), new UInt128(id.Millis, id.Sequence));

    private void BeginNode(StreamId id, ReadOnlySpan<byte> items, int fields)
    {
        _origin = id;
        _shared.Clear();
        _pack.Begin();
        foreach (int number in (ReadOnlySpan<int>)[0, 0, fields]) _pack.Integer(number);
        for (int at = 0; at < items.Length; StoredStream.ReadItem(items, ref at))
        {
            var field = StoredStream.ReadItem(items, ref at);
            _pack.String(field);
            StoredStream.AppendItem(_shared, field);
        }

        _pack.Integer(0);
    }

    private bool HasSharedFields(ReadOnlySpan<byte> items)
    {
        int at = 0, shared = 0;
        for (; at < items.Length && shared < _shared.Length; StoredStream.ReadItem(items, ref at))
            if (!StoredStream.ReadItem(items, ref at).SequenceEqual(StoredStream.ReadItem(_shared.Span, ref shared))) return false;
        return at == items.Length && shared == _shared.Length;
    }

    private void EndNode()
    {
        var pack = _pack.End();
        pack[Listpack.HeaderBytes] = (byte)_inNode; // A number below 128 is its own encoding.
        nodes.Next().AppendLength(StreamDumpReader.IdBytes);
        AppendRawId(nodes, _origin);
        nodes.AppendString(pack);
        _inNode = 0;
    }

    private void AddPending(CountedBytes owner, StreamId id, long deliveredAt, long deliveries)
    {
        AppendRawId(owner.Next(), id);
        AppendRawId(_pending.Next(), id);
        _pending.AppendInteger(deliveredAt, sizeof(long));
        _pending.AppendLength((ulong)deliveries);
    }

    private void EndProducer()
    {
        if (_producer is null) return;
        _producers.Next().AppendString(_producer);
        _ids.MoveTo(_producers);
        _producer = null;
    }

    private void AddConsumer(ReadOnlySpan<byte> name, long seenAt, long activeAt, CountedBytes owned)
    {
        _consumers.Next().AppendString(name);
        _consumers.AppendInteger(seenAt, sizeof(long));
        if (type >= DumpType.Stream) _consumers.AppendInteger(activeAt, sizeof(long));
        owned.MoveTo(_consumers);
    }

    private void EndConsumer()
    {
        if (_consumer is var (name, seenAt, activeAt)) AddConsumer(name, seenAt, activeAt, _owned);
    }

    private void EndGroup()
    {
        if (_group is not var (name, last, entriesRead)) return;
        EndConsumer();
        // Redis shows released entries under the empty name too.
        if (type != DumpType.StreamWithReleases && _released.Count > 0)
            AddConsumer(_hasUnnamedConsumer ? Guid.NewGuid().ToByteArray() : [], seenAt: 0, Streams.Consumer.Never, _released);
        _groups.Next().AppendString(name);
        AppendId(_groups, last);
        if (type != DumpType.StreamWithoutCounters) _groups.AppendLength((ulong)entriesRead);
        _pending.MoveTo(_groups);
        _consumers.MoveTo(_groups);
        if (type == DumpType.StreamWithReleases) _released.MoveTo(_groups);
    }
}
