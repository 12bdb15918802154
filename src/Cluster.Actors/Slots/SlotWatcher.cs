using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Slots;

/// <summary>
/// Looks for slot events once a second, and supervises the <see cref="SlotManager"/>. It starts the manager once there is something to
/// read or store, so a node without slot events and stored limits never loads Akka.Persistence.
/// </summary>
public sealed class SlotWatcher(Guid self, ShardDirectory directory, SlotPolicies policies, TimeProvider time) : UntypedActor, IWithTimers
{
    /// <summary>The attributes of a path that does not exist.</summary>
    private const int Absent = -1;

    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(10);

    private readonly SlotSweep _sweep = new(self);
    private readonly ILoggingAdapter _log = Logging.GetLogger(Context.System.EventStream, "slots");
    private IActorRef? _manager;
    private bool _hasManagerFailed;

    private enum Signal
    {
        Sweep,
        ManagerEnded,
        ManagerDue,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Guid self, ShardDirectory directory, SlotPolicies policies, TimeProvider time) =>
        Akka.Actor.Props.Create<SlotWatcher>(self, directory, policies, time);

    protected override void PreStart()
    {
        if (MayHaveData(SlotManager.JournalPlugin) || MayHaveData(SlotManager.SnapshotPlugin)) StartManager();
        Timers.StartPeriodicTimer(Signal.Sweep, Signal.Sweep, SweepInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Signal.Sweep: Look(); break;
            case Signal.ManagerEnded: OnManagerEnded(); break;
            case Signal.ManagerDue: StartManager(); break;
            case GetSlotSettings or SetSlotLimits when _hasManagerFailed: Sender.Tell(SlotManagerUnavailable.Instance); break;
            case GetSlotSettings when _manager is null: Sender.Tell(new SlotSettings(SlotManager.LimitsOf(policies), [])); break;
            case GetSlotSettings or SetSlotLimits: (_manager ?? StartManager()).Forward(message); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>A folder that cannot be examined, or lies behind a broken link, may hold limits. The manager reports the error.</summary>
    private static bool MayHaveData(string plugin)
    {
        try
        {
            var folder = new DirectoryInfo(Context.System.Settings.Config.GetString(plugin + ".folder"));
            var nearest = folder;
            while ((int)nearest.Attributes == Absent && nearest.Parent is { } parent) nearest = parent;
            return nearest == folder || !nearest.Exists;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    /// <summary>Without a manager it does not look, so the next sweep reports what has changed meanwhile.</summary>
    private void Look()
    {
        if (_hasManagerFailed) return;
        long now = (time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
        var events = _sweep.Look(directory, now);
        if (events.Count > 0) (_manager ?? StartManager()).Tell(new RecordSlotEvents(events));
    }

    private IActorRef StartManager()
    {
        _hasManagerFailed = false;
        return _manager = Context.WatchWith(Context.ActorOf(SlotManager.Props(policies)), Signal.ManagerEnded);
    }

    /// <summary>Its journal could not be read or written, or an earlier ActorSystem still holds it.</summary>
    private void OnManagerEnded()
    {
        (_manager, _hasManagerFailed) = (null, true);
        _log.Warning("the limits and history of replication slots cannot be read or written; retrying in {0} s. "
            + "The slots themselves are not affected",
            RestartPause.TotalSeconds);
        Timers.StartSingleTimer(Signal.ManagerDue, Signal.ManagerDue, RestartPause);
    }
}
