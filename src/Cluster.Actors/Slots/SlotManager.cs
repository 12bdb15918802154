using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// Persists this node's slot history and the limits set by an operator, which apply to every shard it leads. The slots themselves are shard
/// state, so a journal failure loses only settings and history, never retained log.
/// After a crash, acknowledged settings are intact. Events of the last second may be missing.
/// </summary>
public sealed class SlotManager : UntypedPersistentActor
{
    public const string JournalPlugin = "cluster.persistence.journal", SnapshotPlugin = "cluster.persistence.snapshot-store";

    private const int HistoryMax = 1000;
    private const int EventsPerSnapshot = 200;

    private readonly SlotPolicies _policies;
    private readonly ILoggingAdapter _log = Logging.GetLogger(Context.System.EventStream, "slots");
    private readonly SetSlotLimits _configured;
    private SlotManagerState _state;
    private int _sinceSnapshot;

    public SlotManager(SlotPolicies policies)
    {
        _policies = policies;
        JournalPluginId = JournalPlugin;
        SnapshotPluginId = SnapshotPlugin;
        _configured = LimitsOf(policies);
        _state = new SlotManagerState(IsSet: false, _configured, []);
    }

    public override string PersistenceId => "slot-manager";

    public static Props Props(SlotPolicies policies) => Akka.Actor.Props.Create<SlotManager>(policies);

    public static SetSlotLimits LimitsOf(SlotPolicies policies)
    {
        var limits = policies.Current.Others;
        return new SetSlotLimits(limits.Records, limits.Bytes, limits.IdleMicros);
    }

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer offer: TakeOver((SlotManagerState)offer.Snapshot); break;
            case SlotLimitsChanged changed: SetLimits(changed.Limits); break;
            case SlotEvent happened: Remember(happened); break;
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case RecordSlotEvents record: PersistAll(record.Events, OnEventStored); break;
            case GetSlotSettings: Sender.Tell(new SlotSettings(_state.Limits, _state.History)); break;
            case SetSlotLimits limits: Persist(new SlotLimitsChanged(limits), OnLimitsStored); break;
            case SaveSnapshotSuccess saved:
                DeleteMessages(saved.Metadata.SequenceNr);
                DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));
                break;
            case SaveSnapshotFailure failed:
                _log.Warning("saving a snapshot of the slot limits and history failed; their journal grows until the next attempt: {0}",
                    failed.Cause.Message);
                break;
            case DeleteMessagesSuccess or DeleteMessagesFailure or DeleteSnapshotsSuccess or DeleteSnapshotsFailure: break;
            default: Unhandled(message); break;
        }
    }

    protected override void OnReplaySuccess()
    {
        if (_state.Limits != _configured)
        {
            _log.Warning(
                "cluster.slots is overridden by `cluster slot limits`: max-bytes {0}, max-records {1}, max-idle {2} s are in force",
                _state.Limits.MaxBytes, _state.Limits.MaxRecords, _state.Limits.MaxIdleMicros / 1_000_000);
        }

        Apply();
    }

    private void OnLimitsStored(SlotLimitsChanged changed)
    {
        var limits = changed.Limits;
        SetLimits(limits);
        _log.Info("default slot limits set to {0} bytes, {1} records and {2} s idle (0: no limit)",
            limits.MaxBytes, limits.MaxRecords, limits.MaxIdleMicros / 1_000_000);
        Sender.Tell(new SlotSettings(_state.Limits, _state.History));
        NoteEvent();
    }

    private void OnEventStored(SlotEvent happened)
    {
        Remember(happened);
        NoteEvent();
    }

    private void TakeOver(SlotManagerState state) => _state = state.IsSet ? state : state with { Limits = _state.Limits };

    private void SetLimits(SetSlotLimits limits)
    {
        _state = _state with { IsSet = true, Limits = limits };
        if (!IsRecovering) Apply();
    }

    private void Apply()
    {
        var limits = _state.Limits;
        _policies.Current =
            _policies.Current with { Others = new ReplicationSlotLimits(limits.MaxRecords, limits.MaxBytes, limits.MaxIdleMicros) };
    }

    private void Remember(SlotEvent happened)
    {
        var history = _state.History.Add(happened);
        _state = _state with { History = history.Length > HistoryMax ? history.RemoveRange(0, HistoryMax / 10) : history };
    }

    private void NoteEvent()
    {
        if (++_sinceSnapshot < EventsPerSnapshot) return;
        _sinceSnapshot = 0;
        SaveSnapshot(_state);
    }
}
