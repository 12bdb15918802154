using Cluster.Actors.PubSub;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

// Keyspace notifications of the commands that have a kind of their own. Data commands name their events themselves.
internal sealed partial class CommandEvaluator
{
    private bool _reportsReads;

    /// <summary>Null: it sends no events. The evaluator of a worker only stages them.</summary>
    public ShardEvents? Events
    {
        get;
        init => (field, _staged.Events.Broker) = (value, value?.Broker);
    }

    /// <summary>Before each command that a script calls.</summary>
    internal void BeginNested(CommandInfo command, CommandArguments arguments, List<int> keys)
    {
        if (_reportsReads && (command.Traits & CommandTraits.ReadOnly) != 0)
            foreach (int key in keys) _staged.Events.NoteRead(arguments[key]);
        _staged.Events.NoteCall(arguments);
        _staged.Events.BeginCommand();
    }

    private void BeginCall(CommandFlags flags)
    {
        _reportsReads = (flags & CommandFlags.ReportsReads) != 0;
        _staged.Events.BeginCommand();
    }

    /// <summary>Before the write, which hides whether the key is new.</summary>
    private void NotifyPut(CommandKind kind, ReadOnlySpan<byte> key, bool setsExpiry)
    {
        if (_staged.Events.Broker is not { Notifications.Bits: not 0 }) return;
        if (_staged.Events.Wants(KeyEvent.New) && !Exists(key)) Notify(KeyEvent.New, "new"u8, key);
        switch (kind)
        {
            case CommandKind.Set or CommandKind.SetMany:
                Notify(KeyEvent.String, "set"u8, key);
                if (setsExpiry) Notify(KeyEvent.Generic, "expire"u8, key);
                break;
            case CommandKind.Increment:
                Notify(KeyEvent.String, "incrby"u8, key);
                break;
            case CommandKind.Append:
                Notify(KeyEvent.String, "append"u8, key);
                break;
            case CommandKind.SetRange:
                Notify(KeyEvent.String, "setrange"u8, key);
                break;
            default:
                Notify(KeyEvent.Generic, kind == CommandKind.Expire || setsExpiry ? "expire"u8 : "persist"u8, key);
                break;
        }
    }

    private bool Exists(ReadOnlySpan<byte> key) =>
        _staged.IsOpen ? _staged.Lookup(key).Found : _store.Find(key) is { Found: true } lookup && !lookup.IsExpired(Now);

    private void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) => _staged.Notify(kind, name, key);

    /// <summary>After the append of a write that was not staged.</summary>
    private void KeepEvents(in AppendResult result)
    {
        if (result.Appended) Events?.Add(result.Lsn, Guid.Empty, _staged.Events);
        _staged.Events.Clear();
    }

    /// <summary>After the append of a record for one key.</summary>
    private void NoteChange(CommandBatch batch, ReadOnlySpan<byte> key, in AppendResult result)
    {
        if (!_watched.IsEmpty) _watched.Changed(_store.HashOf(key), result.Lsn);
        if (result.Appended) Events?.Changed(result.Lsn, batch.Stamp.Id, key);
        KeepEvents(result);
    }

    /// <summary>A script has written nothing. Its events wait for the records that it may have read.</summary>
    private void KeepWithoutRecord(CommandBatch batch, StagedEvents events)
    {
        if (Events is null || events.Bytes.IsEmpty) return;
        Events.Add(_store.LastLsn, batch.Stamp.Id, events);
        Events.CommitAdvanced(_store.CommitLsn);
    }
}
