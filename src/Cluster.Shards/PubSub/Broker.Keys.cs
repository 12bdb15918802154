using System.Buffers.Binary;
using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;

namespace Cluster.Shards.PubSub;

// What shard leaders report after a commit: keyspace notifications, and changed keys for the nodes whose clients cache them.
internal sealed partial class Broker
{
    /// <summary>i32 shard, 16 session.</summary>
    internal const int KeyFieldBytes = 20;

    /// <summary>i64 client, i32 length of the user's name, u8 reason.</summary>
    internal const int DenialFieldBytes = 13;

    /// <summary>i64 version, i32 flags.</summary>
    private const int FlagFieldBytes = 12;

    private readonly ByteBuffer _channel = new();
    private volatile int _flags;
    private volatile bool _isTracked;

    /// <summary>0 while the flags are this node's own setting.</summary>
    private long _flagsVersion;

    public NotificationFlags Notifications => new(_flags);

    /// <summary>Null while no client of this node has sent MONITOR.</summary>
    public IScriptMonitor? Monitor { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Gets the reason, the user and the object of each call that a script was denied in a shard that this node leads.</summary>
    public Action<DenialReason, ReadOnlySpan<byte>, ReadOnlySpan<byte>>? ScriptDenied { get; set; }

    /// <summary>Gets the same for the scripts of this node's clients, after the client's id. It is 0 if a leader lacks it.</summary>
    internal Action<long, DenialReason, ReadOnlySpan<byte>, ReadOnlySpan<byte>>? ClientDenied { get; set; }

    /// <summary>Answers INFO and PUBSUB for a script that runs on this node. Any thread.</summary>
    internal DataHandler? ScriptAsks { get; set; }

    /// <summary>Some node needs to learn of changed keys.</summary>
    internal bool IsTracked => _isTracked;

    internal IKeyListener? KeyListener { get; private set; }

    /// <summary>The flags that hold until any node calls <see cref="SetNotifications"/>.</summary>
    public void SetDefaultNotifications(NotificationFlags flags)
    {
        lock (Lock)
            if (_flagsVersion == 0) _flags = flags.Bits;
    }

    /// <summary>Sets the flags on all nodes. The latest call wins.</summary>
    public void SetNotifications(NotificationFlags flags, DateTimeOffset now)
    {
        lock (Lock) Adopt(Math.Max(_flagsVersion + 1, now.ToUnixTimeMilliseconds()), flags);
    }

    /// <summary>Other nodes report their changes once <see cref="ConfirmAsync"/> has completed. Null ends the reports.</summary>
    public void Listen(IKeyListener? listener)
    {
        lock (Lock)
        {
            KeyListener = listener;
            NoteTracking();
            foreach (var peer in _peers) peer.Send(EntryKind.Tracking, [listener is null ? (byte)0 : (byte)1]);
        }
    }

    internal void Adopt(long version, NotificationFlags flags)
    {
        if ((version, flags.Bits).CompareTo((_flagsVersion, _flags)) <= 0) return;
        (_flagsVersion, _flags) = (version, flags.Bits);
        var fields = FlagFields(stackalloc byte[FlagFieldBytes]);
        foreach (var peer in _peers) peer.Send(EntryKind.NotificationFlags, fields);
    }

    /// <summary>Tells the client's node what a script was denied.</summary>
    internal void Deny(in ClientLabel client, DenialReason reason, ReadOnlySpan<byte> user, ReadOnlySpan<byte> denied)
    {
        ScriptDenied?.Invoke(reason, user, denied);
        Span<byte> fields = stackalloc byte[DenialFieldBytes];
        BinaryPrimitives.WriteInt64LittleEndian(fields, client.Id);
        BinaryPrimitives.WriteInt32LittleEndian(fields[sizeof(long)..], user.Length);
        fields[^1] = (byte)reason;
        var node = client.Node;
        lock (Lock)
        {
            if (_peers.Find(peer => peer.Node == node) is { } other) other.Send(EntryKind.Denial, fields, user, denied);
            else ClientDenied?.Invoke(client.Id, reason, user, denied);
        }
    }

    internal void NoteTracking() => _isTracked = KeyListener is not null || _peers.Exists(static peer => peer.IsTracking);

    internal void Notify(int database, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        lock (Lock)
        {
            if (Notifications.HasKeyspace) Publish(TopicKind.Channel, Join("__keyspace@"u8, database, key), name, out _);
            if (Notifications.HasKeyevent) Publish(TopicKind.Channel, Join("__keyevent@"u8, database, name), key, out _);
        }
    }

    /// <param name="keys">The bytes of a <see cref="KeyList"/> of changed keys, or the key that was read.</param>
    internal void Report(EntryKind kind, int shard, Guid session, ReadOnlySpan<byte> keys)
    {
        Span<byte> fields = stackalloc byte[KeyFieldBytes];
        BinaryPrimitives.WriteInt32LittleEndian(fields, shard);
        session.TryWriteBytes(fields[sizeof(int)..]);
        lock (Lock)
        {
            ReportLocally(kind, fields, keys);
            foreach (var peer in _peers)
                if (peer.IsTracking) peer.Send(kind, fields, keys);
        }
    }

    internal void ReportLocally(EntryKind kind, ReadOnlySpan<byte> fields, ReadOnlySpan<byte> keys)
    {
        var (shard, session) = (BinaryPrimitives.ReadInt32LittleEndian(fields), new Guid(fields[sizeof(int)..]));
        if (kind == EntryKind.KeyRead) KeyListener?.Read(shard, session, keys);
        else KeyListener?.Changed(shard, session, new KeyList(keys));
    }

    internal void AllKeysChanged(bool isFlush)
    {
        lock (Lock)
        {
            KeyListener?.AllChanged(isFlush);
            foreach (var peer in _peers)
                if (peer.IsTracking) peer.Send(EntryKind.AllKeysChanged);
        }
    }

    private Span<byte> Join(ReadOnlySpan<byte> prefix, int database, ReadOnlySpan<byte> name)
    {
        _channel.Assign(prefix);
        _channel.Advance(StrictInteger.Format(database, _channel.GetSpan(StrictInteger.LengthMax)));
        _channel.Append("__:"u8);
        _channel.Append(name);
        return _channel.Span;
    }

    private Span<byte> FlagFields(Span<byte> to)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, _flagsVersion);
        BinaryPrimitives.WriteInt32LittleEndian(to[sizeof(long)..], _flags);
        return to;
    }
}
