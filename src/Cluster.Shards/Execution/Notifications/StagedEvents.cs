using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Shards.PubSub;

namespace Cluster.Shards.Execution.Notifications;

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

    /// <summary>A <see cref="KeyList"/> of the arguments of a command that a script has called.</summary>
    ScriptCall,
}

/// <summary>The notifications and messages of one evaluation. They share the fate of its writes. One thread at a time.</summary>
internal sealed class StagedEvents
{
    /// <summary>u8 kind, the i32 lengths of its two parts, and u8 database.</summary>
    public const int HeaderBytes = 10;

    private static int BytesMax => MemoryBudget.Scale(128 << 20);

    /// <summary>Later calls of a script are not shown. A monitor must not make a script fail.</summary>
    private const int MonitoredBytesMax = 4 << 20;

    private static readonly (KeyEvent, byte[])[] KeyExpired = [(KeyEvent.Expired, [.. "expired"u8])];
    private static readonly (KeyEvent, byte[])[] LastFieldExpired = [(KeyEvent.Hash, [.. "hexpired"u8]), (KeyEvent.Generic, [.. "del"u8])];

    private readonly ByteBuffer _bytes = new();
    private readonly ByteBuffer _scratch = new();
    private int _commandStart;

    /// <summary>Null: nothing is ever staged.</summary>
    public Broker? Broker { get; set; }

    public ReadOnlySpan<byte> Bytes => _bytes.Span;

    /// <summary>A script has published. Like a write, that must not happen again in a retry.</summary>
    public bool HasMessage { get; private set; }

    public static void Append(ByteBuffer to, EventKind kind, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int database = 0)
    {
        var header = to.Reserve(HeaderBytes);
        (header[0], header[^1]) = ((byte)kind, (byte)database);
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], first.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[5..], second.Length);
        to.Append(first);
        to.Append(second);
    }

    public bool Wants(KeyEvent kind) => Broker is { } broker && broker.Notifications.Includes(kind);

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, int database, ReadOnlySpan<byte> key)
    {
        if (Wants(kind)) Append(_bytes, EventKind.Notification, name, key, database);
    }

    /// <summary>What the expiry of a key with that tag sends.</summary>
    public static (KeyEvent Kind, byte[] Name)[] OfExpiry(byte tag) => tag == KeyTags.EndsWithFields ? LastFieldExpired : KeyExpired;

    /// <summary>A data command creates its collections when it ends, but `new` must precede its other events.</summary>
    public void BeginCommand() => _commandStart = _bytes.Length;

    public void NotifyCreated(int database, ReadOnlySpan<byte> key)
    {
        Append(_scratch, EventKind.Notification, "new"u8, key, database);
        _bytes.Splice(_commandStart, 0, _scratch.Span);
        _commandStart += _scratch.Length;
        _scratch.Reset();
    }

    /// <summary>Also while nobody caches: a client may begin to, and read directly (C70), before a long command has ended.</summary>
    public void NoteFlush()
    {
        if (Broker is not null) Append(_bytes, EventKind.AllKeysChanged, default, default);
    }

    public void NoteRead(ReadOnlySpan<byte> key)
    {
        Append(_bytes, EventKind.KeyRead, key, default);
        CheckSize();
    }

    public void NoteCall(int database, CommandArguments arguments)
    {
        if (Broker?.Monitor is null || _bytes.Length > MonitoredBytesMax) return;
        for (int i = 0; i < arguments.Count && _scratch.Length <= IScriptMonitor.ShownBytesMax; i++)
            KeyList.Append(_scratch, arguments[i][..Math.Min(arguments[i].Length, IScriptMonitor.ShownBytesMax)]);
        Append(_bytes, EventKind.ScriptCall, _scratch.Span, default, database);
        _scratch.Reset();
    }

    /// <summary>Returns the number of clients that would receive the message now.</summary>
    public long Publish(TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        if (Broker is null) return 0;
        HasMessage = true;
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
        HasMessage = false;
    }
}
