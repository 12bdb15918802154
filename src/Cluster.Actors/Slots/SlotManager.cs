using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Shards.Batches;
using Cluster.Shards.Clocks;
using Cluster.Shards.Retention;
using Cluster.Shards.Slots;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// Enforces the limits of replication slots on the shards that its node leads (/user/node/slots). It holds the policy, runs
/// <see cref="SlotRetention"/> once a second, and exchanges the history with the other managers. Only a shard's own record invalidates a
/// slot, so a dead or slow manager can only retain too much.
/// It starts its <see cref="SlotJournal"/> once there is something to read or store. Until then Akka.Persistence is not loaded.
/// </summary>
internal sealed class SlotManager : UntypedActor, IWithTimers, ISlotEffects
{
    public const string Name = "slots";
    public const string JournalPlugin = "cluster.persistence.journal", SnapshotPlugin = "cluster.persistence.snapshot-store";

    /// <summary>The attributes of a path that does not exist.</summary>
    private const int Absent = -1;

    /// <summary>So many fit into the smallest frame that remoting allows.</summary>
    private const int EventsPerMessage = 50;

    /// <summary>A node whose history differs gets the newest events, and all of them after so many reports in a row.</summary>
    private const int ReportsPerCopy = 3;

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(10);

    private readonly ILoggingAdapter _log = Logging.GetLogger(Context.System.EventStream, "slots", Context.System.Settings.LogFormatter);
    private const string JournalFails = "the limits and history of replication slots cannot be read or written";

    private readonly SlotServices _node;
    private readonly SlotRetention _retention;
    private readonly SlotDefaults _configured;
    private readonly SlotHistory _history = new();
    private readonly List<SlotEvent> _events = [];
    private readonly Dictionary<Guid, int> _differingReports = [];
    private IActorRef? _journal;

    /// <summary>It has failed and will be started again, or the ActorSystem has none.</summary>
    private bool _lacksJournal = FolderOf(JournalPlugin).Length == 0;

    /// <summary>Null while an unread journal may hold limits.</summary>
    private SlotDefaults? _own;

    private SetSlotLimits? _inForce;

    public SlotManager(SlotServices node)
    {
        _node = node;
        _retention = new SlotRetention(node.Directory, this) { KnowsLimits = node.IsTopologyCurrent, History = _history };
        _configured = new SlotDefaults(LimitsOf(node.Policies.Configured), SlotLimitsOrigin.Configuration);
    }

    private enum Signal
    {
        Review,
        JournalEnded,
        JournalDue,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private long TimeMicros => (_node.TimeOfDay.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public static Props Props(SlotServices node) => Akka.Actor.Props.Create<SlotManager>(node);

    public static SetSlotLimits LimitsOf(SlotPolicies policies) => LimitsOf(policies.Current.Others);

    void ISlotEffects.Send(int shard, SlotRequest request) => _node.ShardActor(shard)?.Tell(request, Self);

    void ISlotEffects.Alarm(int shard, SlotStatus standing) =>
        new ShardLogger(_log, shard).Write(LogLevel.WarningLevel, null, SlotAlarm.Template, SlotAlarm.FieldsOf(standing, shard));

    void ISlotEffects.Record(int shard, SlotEventKind kind, SlotStatus standing) => _events.Add(new SlotEvent(
        TimeMicros, shard, standing.Slot.Name, kind,
        standing.Slot.Restart.Value, standing.RetainedBytes, kind == SlotEventKind.Lost ? SlotLabels.Of(standing.Slot.Invalidation) : ""));

    void ISlotEffects.RecordDrop(SlotEvent last) =>
        _events.Add(last with { At = Math.Max(TimeMicros, last.At), Kind = SlotEventKind.Dropped, Bytes = 0, Cause = "" });

    protected override void PreStart()
    {
        if (!_lacksJournal && (MayHaveData(JournalPlugin) || MayHaveData(SnapshotPlugin))) StartJournal();
        else _own = _configured;
        Publish();
        Context.System.EventStream.Subscribe(Self, typeof(TopologySnapshot));
        Timers.StartPeriodicTimer(Signal.Review, Signal.Review, ReviewInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Signal.Review: _retention.Review(_node.Policies.Current, new MonotonicClock(_node.Time).Now); break;
            case SlotAnswer answer: _retention.Answered(answer); break;
            case RecordSlotEvents told: _events.AddRange(told.Events); break;
            case PeerSlots peer: Compare(peer); break;
            case SlotJournalRead read: OnJournalRead(read); break;
            case Signal.JournalEnded: OnJournalEnded(); break;
            case Signal.JournalDue: StartJournal(); break;
            case GetSlotSettings when _journal is null: Reply(Sender); break;
            case GetSlotSettings: _journal.Forward(message); break;
            case TopologySnapshot or SlotList or SlotSettings: break; // Their content is read where it is published.
            default: Unhandled(message); break;
        }

        if (_events.Count > 0 && _history.Add(_events) is { IsEmpty: false } added) Store(new RecordSlotEvents(added));
        _events.Clear();
        Publish();
    }

    private static SetSlotLimits LimitsOf(ReplicationSlotLimits limits) => new(limits.Records, limits.Bytes, limits.IdleMicros);

    private static string FolderOf(string plugin) => Context.System.Settings.Config.GetString(plugin + ".folder", "");

    /// <summary>A folder that cannot be examined, or lies behind a broken link, may hold limits. The journal reports the error.</summary>
    private static bool MayHaveData(string plugin)
    {
        try
        {
            var folder = new DirectoryInfo(FolderOf(plugin));
            var nearest = folder;
            while ((int)nearest.Attributes == Absent && nearest.Parent is { } parent) nearest = parent;
            return nearest == folder || !nearest.Exists;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    /// <summary>While the default limits are unknown there are none: the configured ones could be too low.</summary>
    private void Publish()
    {
        var policies = _node.Policies;
        if (policies.Summary?.Own != _own || policies.Summary?.History != _history.Digest)
            policies.Summary = _own is null ? null : new SlotSummary(_history.Digest, _own);

        var defaults = SlotDefaults.Merge(_node.Topology()?.SlotDefaults, _own);
        bool isConfigured = defaults?.Origin == SlotLimitsOrigin.Configuration;
        var limits = isConfigured && _own is null ? null : defaults?.Limits;
        var others = limits is null ? default : new ReplicationSlotLimits(limits.MaxRecords, limits.MaxBytes, limits.MaxIdleMicros);
        if (policies.Current.Others != others) policies.Current = policies.Current with { Others = others };
        if (limits is null || limits == _inForce) return;

        if (limits != _configured.Limits && (_inForce is null || isConfigured))
        {
            _log.Warning("cluster.slots is overridden by {Source}: max-bytes {MaxBytes}, max-records {MaxRecords}, "
                + "max-idle {MaxIdleSeconds} s are in force",
                isConfigured ? "the higher limits of another node" : "`cluster slot limits`", limits.MaxBytes, limits.MaxRecords,
                limits.MaxIdleMicros / 1_000_000);
        }
        else if (_inForce is not null)
        {
            _log.Info("default slot limits set to {MaxBytes} bytes, {MaxRecords} records and {MaxIdleSeconds} s idle (0: no limit)",
                limits.MaxBytes, limits.MaxRecords, limits.MaxIdleMicros / 1_000_000);
        }

        _inForce = limits;
    }

    private void Reply(IActorRef asker)
    {
        Publish();
        asker.Tell(_inForce is null ? SlotManagerUnavailable.Instance : new SlotSettings(_inForce, _history.Events));
    }

    private void Compare(PeerSlots peer)
    {
        _differingReports.Remove(peer.Node, out int reports);
        if (peer.Summary.History == _history.Digest) return;
        _differingReports[peer.Node] = reports = (reports + 1) % ReportsPerCopy;
        foreach (var events in _history.Events.TakeLast(reports == 0 ? SlotHistory.EventsMax : EventsPerMessage).Chunk(EventsPerMessage))
            peer.Manager.Tell(new RecordSlotEvents([.. events]), Self);
    }

    private void Store(RecordSlotEvents change)
    {
        if (!_lacksJournal) (_journal ?? StartJournal()).Tell(change);
    }

    private IActorRef StartJournal()
    {
        _lacksJournal = false;
        return _journal = Context.WatchWith(Context.ActorOf(Akka.Actor.Props.Create<SlotJournal>()), Signal.JournalEnded);
    }

    private void OnJournalRead(SlotJournalRead read)
    {
        _own = read.State.IsSet ? new SlotDefaults(read.State.Limits, SlotLimitsOrigin.Journal) : _configured;
        _history.Add(read.State.History);
        _node.Failures.Note(JournalFails, cause: null);
        if (read.Asker is { } asker) Reply(asker);
        else Store(new RecordSlotEvents(_history.Events)); // It lacks what has happened while it was down.
    }

    /// <summary>It could not be read or written, or an earlier ActorSystem still holds it.</summary>
    private void OnJournalEnded()
    {
        (_journal, _lacksJournal) = (null, true);
        _node.Failures.Note(JournalFails, "the node's log says why");
        _log.Warning("the limits and history of replication slots cannot be read or written; retrying in {Seconds} s. {Effect}",
            RestartPause.TotalSeconds,
            _inForce is null ? "Until then this node applies no default limits" : "The slots themselves are not affected");
        Timers.StartSingleTimer(Signal.JournalDue, Signal.JournalDue, RestartPause);
    }
}
