using System.Buffers.Binary;

namespace Cluster.Actors.PubSub;

/// <summary>What is handed to the broker once a record is committed.</summary>
internal enum EventKind : byte
{
    /// <summary>An event's name and its key.</summary>
    Notification,

    /// <summary>A channel and a payload.</summary>
    Message,
    ShardMessage,

    /// <summary>A <see cref="KeyList"/>.</summary>
    KeysChanged,
    AllKeysChanged,
    KeyRead,
}

/// <summary>The notifications and messages of one evaluation. They share the fate of its writes. One thread at a time.</summary>
internal sealed class StagedEvents
{
    /// <summary>u8 kind, and the i32 lengths of its two parts.</summary>
    public const int HeaderBytes = 9;

    private const int BytesMax = 128 << 20;

    private readonly ByteBuffer _bytes = new();
    private readonly ByteBuffer _created = new();
    private int _commandStart;

    /// <summary>Null: nothing is ever staged.</summary>
    public Broker? Broker { get; set; }

    public ReadOnlySpan<byte> Bytes => _bytes.Span;

    public static void Append(ByteBuffer to, EventKind kind, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        var header = to.Reserve(HeaderBytes);
        header[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], first.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[5..], second.Length);
        to.Append(first);
        to.Append(second);
    }

    public bool Wants(KeyEvent kind) => Broker is { } broker && broker.Notifications.Includes(kind);

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key)
    {
        if (!Wants(kind)) return;
        Append(_bytes, EventKind.Notification, name, key);
        if (kind == KeyEvent.Expired) BeginCommand();
    }

    /// <summary>A data command creates its keys when it ends, but `new` must precede its other events.</summary>
    public void BeginCommand() => _commandStart = _bytes.Length;

    public void NotifyCreated(ReadOnlySpan<byte> key)
    {
        Append(_created, EventKind.Notification, "new"u8, key);
        _bytes.Splice(_commandStart, 0, _created.Span);
        _commandStart += _created.Length;
        _created.Reset();
    }

    public void NoteFlush()
    {
        if (Broker is { IsTracked: true }) Append(_bytes, EventKind.AllKeysChanged, default, default);
    }

    public void NoteRead(ReadOnlySpan<byte> key)
    {
        Append(_bytes, EventKind.KeyRead, key, default);
        CheckSize();
    }

    /// <summary>Returns the number of clients that would receive the message now.</summary>
    public long Publish(TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        if (Broker is null) return 0;
        Append(_bytes, kind == TopicKind.Channel ? EventKind.Message : EventKind.ShardMessage, channel, payload);
        CheckSize();
        return Broker.CountReceivers(kind, channel);
    }

    /// <summary>For evaluations that can still be given up, and whose events are not bounded by their arguments.</summary>
    public void CheckSize()
    {
        if (_bytes.Length > BytesMax) throw new CommandLimitException("ERR the command publishes too many bytes");
    }

    public void Clear()
    {
        if (_bytes.Length > 0) _bytes.Reset();
        _commandStart = 0;
    }
}
