using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Cluster.Shards.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// Persists this node's copy of the slot history, and keeps limits from below feature level 7. It is a child of the
/// <see cref="SlotManager"/>, which therefore goes on while the disk is slow or full.
/// After a crash, the events of the last second may be missing.
/// </summary>
internal sealed class SlotJournal : UntypedPersistentActor
{
    private const int EventsPerSnapshot = 200;

    private readonly ILoggingAdapter _log = Logging.GetLogger(Context.System.EventStream, "slots", Context.System.Settings.LogFormatter);
    private readonly SlotHistory _history = new();
    private SetSlotLimits? _limits;
    private int _sinceSnapshot;

    public SlotJournal() => (JournalPluginId, SnapshotPluginId) = (SlotManager.JournalPlugin, SlotManager.SnapshotPlugin);

    public override string PersistenceId => "slot-manager";

    private SlotManagerState State => new(_limits is not null, _limits ?? new SetSlotLimits(0, 0, 0), _history.Events);

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer offer:
                var state = (SlotManagerState)offer.Snapshot;
                _limits = state.IsSet ? state.Limits : null;
                _history.Add(state.History);
                break;
            case SlotLimitsChanged changed: _limits = changed.Limits; break;
            case SlotEvent happened: _history.Add([happened]); break;
            case RecoveryCompleted: Context.Parent.Tell(new SlotJournalRead(State, Asker: null)); break;
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case RecordSlotEvents record:
                if (_history.Add(record.Events) is { IsEmpty: false } added) PersistAll(added, _ => NoteEvent());
                break;
            case GetSlotSettings: Context.Parent.Tell(new SlotJournalRead(State, Sender)); break;
            case SaveSnapshotSuccess saved:
                DeleteMessages(saved.Metadata.SequenceNr);
                DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));
                break;
            case SaveSnapshotFailure failed:
                _log.Warning("saving a snapshot of the slot limits and history failed; their journal grows until the next attempt: {Cause}",
                    failed.Cause.Message);
                break;
            case DeleteMessagesSuccess or DeleteMessagesFailure or DeleteSnapshotsSuccess or DeleteSnapshotsFailure: break;
            default: Unhandled(message); break;
        }
    }

    private void NoteEvent()
    {
        if (++_sinceSnapshot < EventsPerSnapshot) return;
        _sinceSnapshot = 0;
        SaveSnapshot(State);
    }
}
