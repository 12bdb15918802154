using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.PubSub;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Shards.Execution.Notifications;

/// <summary>
/// Keeps the events of a leader's records until they are committed, and then hands them to the broker in the order of the log. That
/// happens before the replies are released. It takes stored keys. Owned by the shard's actor.
/// </summary>
internal sealed class ShardEvents(int shard, Broker broker, DatabaseTable databases, KeyTraffic traffic)
{
    private readonly Queue<(Lsn Lsn, Guid Session, int Bytes)> _records = new();
    private readonly ByteBuffer _keys = new();
    private readonly ByteBuffer _bytes = new();
    private int _start;

    public Broker Broker => broker;

    public void Add(Lsn lsn, Guid session, StagedEvents events)
    {
        if (events.Bytes.IsEmpty) return;
        _bytes.Append(events.Bytes);
        _records.Enqueue((lsn, session, events.Bytes.Length));
    }

    public void Notify(Lsn lsn, KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        if (broker.Notifications.Includes(kind) && databases.LabelOf(key) is not DatabaseTable.None and var database)
            Add(lsn, Guid.Empty, EventKind.Notification, name, SpaceKeys.NameOf(key), database);
    }

    public void Expired(Lsn lsn, ReadOnlySpan<byte> key, byte tag)
    {
        foreach (var (kind, name) in StagedEvents.OfExpiry(tag)) Notify(lsn, kind, name, key);
        Changed(lsn, Guid.Empty, key);
        if (databases.LabelOf(key) != DatabaseTable.None) traffic.Expired++;
    }

    public void Changed(Lsn lsn, Guid writer, ReadOnlySpan<byte> key)
    {
        if (!broker.IsTracked) return;
        AddKey(key);
        EndKeys(lsn, writer);
    }

    public void Changed(Lsn lsn, Guid writer, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations)
    {
        if (!broker.IsTracked) return;
        foreach (ref readonly var operation in operations) AddKey(source.Slice(operation.KeyOffset, operation.KeyLength));
        EndKeys(lsn, writer);
    }

    public void AllChanged(Lsn lsn)
    {
        if (broker.IsTracked) Add(lsn, Guid.Empty, EventKind.AllKeysChanged, default, default);
    }

    /// <summary>A new leader commits records whose events were lost with the old one.</summary>
    public void BeginLeading()
    {
        if (shard != ShardId.Meta) broker.AllKeysChanged(isFlush: false);
    }

    public void EndLeadership()
    {
        _records.Clear();
        _bytes.Reset();
        _start = 0;
    }

    public void CommitAdvanced(Lsn commit)
    {
        if (_records.Count == 0) return;
        while (_records.TryPeek(out var record) && record.Lsn <= commit)
        {
            _records.Dequeue();
            Send(record.Session, _bytes.Span.Slice(_start, record.Bytes));
            _start += record.Bytes;
        }

        if (_start < _bytes.Length / 2) return;
        if (_records.Count == 0) _bytes.Reset();
        else _bytes.Splice(0, _start, default);
        _start = 0;
    }

    private void AddKey(ReadOnlySpan<byte> key)
    {
        if (!SpaceKeys.IsHidden(key) && databases.LabelOf(key) != DatabaseTable.None) KeyList.Append(_keys, SpaceKeys.NameOf(key));
    }

    private void EndKeys(Lsn lsn, Guid writer)
    {
        if (_keys.Length > 0) Add(lsn, writer, EventKind.KeysChanged, _keys.Span, default);
        _keys.Reset();
    }

    private void Add(Lsn lsn, Guid session, EventKind kind, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int database = 0)
    {
        int before = _bytes.Length;
        StagedEvents.Append(_bytes, kind, first, second, database);
        _records.Enqueue((lsn, session, _bytes.Length - before));
    }

    private void Send(Guid session, ReadOnlySpan<byte> events)
    {
        while (!events.IsEmpty)
        {
            var (kind, database) = ((EventKind)events[0], events[StagedEvents.HeaderBytes - 1]);
            var first = events.Slice(StagedEvents.HeaderBytes, BinaryPrimitives.ReadInt32LittleEndian(events[1..]));
            var second = events.Slice(StagedEvents.HeaderBytes + first.Length, BinaryPrimitives.ReadInt32LittleEndian(events[5..]));
            events = events[(StagedEvents.HeaderBytes + first.Length + second.Length)..];
            if (kind == EventKind.Notification) broker.Notify(database, first, second);
            else if (kind == EventKind.KeysChanged) broker.Report(EntryKind.KeysChanged, shard, session, first);
            else if (kind == EventKind.KeyRead) broker.Report(EntryKind.KeyRead, shard, session, first);
            else if (kind == EventKind.AllKeysChanged) broker.AllKeysChanged(isFlush: true);
            else if (kind == EventKind.ScriptCall) broker.Monitor?.Called(database, new KeyList(first));
            else broker.Publish(kind == EventKind.Message ? TopicKind.Channel : TopicKind.ShardChannel, first, second, out _);
        }
    }
}
