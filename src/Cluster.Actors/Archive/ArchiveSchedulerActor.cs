using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Topology;
using Cluster.Archive.Upload;
using Cluster.Commands.Placement;
using Cluster.Shards.Clocks;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Resharding;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Upkeep.Time;
using Cluster.Storage;

namespace Cluster.Actors.Archive;

/// <summary>
/// Archives the shards that this node leads (/user/node/archiver). It passes them to the <see cref="NodeArchiver"/>, schedules its tasks,
/// requests snapshots and logs stalls. It persists nothing. What is wanted is stored in the topology and in the archive, and whoever leads
/// compares the archive with that. So the next leader finishes every order and repair.
/// </summary>
internal sealed class ArchiveSchedulerActor : UntypedActor, IWithTimers
{
    public const string Name = "archiver";

    private const long WarningMicros = 30_000_000;

    /// <summary>For 30 s after a machine crash, the conflicting lease is that of this node's previous process.</summary>
    private const long ExcludedMicros = 60_000_000;

    /// <summary>A new leader is behind until it has found its position, and a task may fail because its shard has just moved.</summary>
    private const long AilingMicros = 10_000_000;

    /// <summary>A check waits this long after a change, so that it sees the uploads which follow it.</summary>
    private const long CheckDelayMicros = 2_000_000;

    /// <summary>For a node that leads nothing. It checks too, because its clients may ask about the backup.</summary>
    private const long FirstCheckMicros = 30_000_000;

    /// <summary>Coalesces the slot replies of many shards into one pass.</summary>
    private const long SoonMicros = 20_000;

    /// <summary>Between looks at whether the cluster has confirmed this node's settings.</summary>
    private const long UnconfirmedMicros = 50_000;

    /// <summary>Between looks at the rests that a <see cref="WantedTime"/> waits for.</summary>
    private const long RestLookMicros = 125_000;

    /// <summary>In status checks, which run once per second.</summary>
    private const int ProblemLooks = 300;
    private const int ProblemLooksFirst = 5;

    private static readonly TimeSpan LeaseInterval = TimeSpan.FromSeconds(10);

    /// <summary>Retention reads every small object in the archive, so it should not start during a failover.</summary>
    private const long FirstClearingMicros = 600_000_000;

    private static readonly TimeSpan ClearingInterval = TimeSpan.FromHours(6);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly NodeContext _node;
    private readonly ArchiveContext _archive;
    private readonly NodeArchiver _archiver;
    private readonly ArchiveRound[] _rounds;
    private readonly ArchiveRound _lease;
    private readonly ArchiveRound _takeover;
    private readonly ArchiveRound _newest;
    private readonly ArchiveRound _info;
    private readonly ArchiveRound _check;
    private readonly ArchiveRound _contents;
    private readonly RestoreWatch _watch;
    private readonly RequestForecast _forecast = new();
    private readonly ShardDirectory _directory;
    private readonly ArchiveHeartbeat _heartbeat;
    private readonly ArchiveSlots _slots;
    private readonly ArchiveBacklogMonitor _behind;
    private readonly CancellationTokenSource _ending = new();
    private readonly MonotonicClock _clock;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Leaderships _led;
    private readonly SnapshotQueue _snapshots;
    private readonly Dictionary<int, int> _problemLooks = [];
    private readonly WantedTime _wantedTime = new();
    private ShardMap? _map;
    private long _changedAt;
    private long _nextEarlyRenewalAt;
    private long _nextRetryAt;
    private int _snapshotsWanted;
    private long? _orderedAt;
    private long _wakeAt = long.MaxValue;
    private long _warnedAt = long.MinValue / 2;
    private long? _excludedAt;
    private long? _unwellAt;
    private bool _wantsCheck;
    private bool _hasNewShards;
    private bool _failing;
    private IReadOnlyList<string>? _loggedMissing;

    public ArchiveSchedulerActor(NodeContext node, NodeShards shards, ArchiveContext archive)
    {
        (_node, _archive, _archiver, _directory) = (node, archive, archive.Archiver, shards.Directory);
        _clock = new MonotonicClock(node.Time);
        _heartbeat = new ArchiveHeartbeat(archive);
        _behind = new ArchiveBacklogMonitor(archive.Settings, shards.Directory, _log);
        var (context, self) = (Context, Self);
        _slots = new ArchiveSlots((shard, request) => context.ActorSelection($"../{NodeGuardian.ShardName(shard)}").Tell(request, self));
        _snapshots = new SnapshotQueue(archive.Settings.SnapshotInterval);
        _led = new Leaderships(node, shards, _slots, _snapshots);
        _watch = new RestoreWatch(archive.Settings);
        (_snapshotsWanted, _orderedAt) = (archive.SnapshotsWanted, node.Topology?.Content.SnapshotOrderedAt);
        var rpo = archive.Settings.RpoTarget;
        bool MayUpload() => _archiver.MayUpload;

        // The meta shard's leader runs the archive-wide tasks.
        bool SpeaksForAll() => _archiver.MayUpload && _node.LeadsMeta;
        _rounds =
        [
            _lease = new("renewing the lease", LeaseInterval, Quietly(_archiver.RenewLeaseAsync)),
            _takeover = new("finding the archived position", rpo / 2, Quietly(_archiver.TakeOverAsync)),
            _newest = new("uploading the newest records", new TailUploadSchedule(rpo).Next, _archiver.UploadTailsAsync, MayUpload),
            new("whole segments", Second, _archiver.UploadSegmentsAsync, MayUpload),
            new("merging", archive.Settings.MergeInterval, Quietly(_archiver.MergeTailsAsync), MayUpload),
            _check = new("checking archived objects", took => took + _watch.Pause, Quietly(_archiver.CheckArchivedAsync),
                MayUpload, _clock.Now + Math.Min(FirstCheckMicros, (long)archive.Settings.CheckInterval.TotalMicroseconds)),
            _contents = new("verifying archived contents", Second, VerifyAsync,
                () => MayUpload() && _watch.Verdict is not null && Unverified().Count > 0),
            _info = new("writing the cluster info", archive.Settings.CheckInterval, Quietly(_archiver.UploadClusterInfoAsync),
                SpeaksForAll),
            new("reading the cluster info", Second / 4, Quietly(_archiver.ReadClusterInfoAsync),
                () => MayUpload() && _directory.Map is { IsMoving: true } map && map.Moves > _archiver.DescribedMove),
            new("applying retention", ClearingInterval, Quietly(_archiver.ApplyRetentionAsync), SpeaksForAll,
                _clock.Now + FirstClearingMicros),
            new("the heartbeat", took => took + (archive.HeartbeatFailure is null ? archive.Settings.HeartbeatInterval : 5 * Second),
                BeatAsync, () => MayUpload() && _heartbeat.HasGoodNews),
        ];
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, NodeShards shards, ArchiveContext archive) =>
        Akka.Actor.Props.Create(() => new ArchiveSchedulerActor(node, shards, archive));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case RoundEnded ended: OnRoundEnded(ended); break;
            case DescribeNow: Describe(); break;
            case Described described: OnDescribed(described); break;
            case SnapshotEnded snapshotEnded: OnSnapshotEnded(snapshotEnded); break;
            case SlotAnswer answer: OnSlotAnswer(answer); break;
            case ArchiveTimeWanted wanted: WantTime(wanted.Through); break;
            case AdvanceArchive: OnAdvance(); break;
            case CheckArchive: OnCheckWanted(); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        _archive.Scheduler = Self;
        Wake(_clock.Now);
        Describe();
    }

    protected override void PostStop()
    {
        _ending.Cancel();
        _heartbeat.Dispose();
    }

    private static Func<CancellationToken, Task<bool>> Quietly(Func<CancellationToken, Task> run) => async token =>
    {
        await run(token).ConfigureAwait(false);
        return false;
    };

    /// <summary>Returns true after damage, because a restore would now read other objects.</summary>
    private async Task<bool> VerifyAsync(CancellationToken cancellation)
    {
        await _archiver.LearnChecksAsync(cancellation).ConfigureAwait(false);
        var shards = Unverified();
        return shards.Count > 0 && !await _archiver.VerifyContentsAsync(shards, cancellation).ConfigureAwait(false);
    }

    /// <summary>The led shards whose contents no node is known to have verified within the interval. Any thread.</summary>
    private List<int> Unverified() =>
    [
        .. _archive.Report.Shards.Where(static shard => shard.State == ShardArchiveState.Archiving).Select(static shard => shard.Shard)
            .Where(shard => _archive.Checks.IsDue(_archive.Checks.VerifiedAt(shard), _archive.Settings.VerifyInterval)),
    ];

    private async Task<bool> BeatAsync(CancellationToken cancellation)
    {
        try
        {
            await _heartbeat.BeatAsync(cancellation).ConfigureAwait(false);
            _archive.HeartbeatFailure = null;
        }
        catch (StorageException e)
        {
            if (_archive.HeartbeatFailure is null) _log.Warning("{Cause}", e.Message);
            _archive.HeartbeatFailure = e.Message;
        }

        return false;
    }

    private void OnTick()
    {
        _wakeAt = long.MaxValue;
        if (!_node.HasNewestSettings())
        {
            // The cluster may have another archive or other keys by now (M46).
            Wake(_clock.Now + UnconfirmedMicros);
            return;
        }

        Wake(_clock.Now + (long)(_archive.Settings.RpoTarget / 4).TotalMicroseconds);
        if (_directory.Map is var map && map != _map)
        {
            (_map, _archiver.History) = (map, ArchivedMap.Of(map));
            _info.Hurry(_clock.Now);
        }

        if (_led.Look(_clock.Now))
        {
            _archiver.Lead([.. _led.Sources]);
            _hasNewShards = true;
            _takeover.Hurry(_clock.Now);
        }

        // A check that is under way may have listed the store before the change.
        if (_wantsCheck && !_check.IsRunning)
        {
            _wantsCheck = false;
            _check.Hurry(_clock.Now + CheckDelayMicros);
        }

        if (_archiver.MayUpload) AdvanceTime();
        foreach (var round in _rounds)
            if (!round.IsRunning && round.DueAt <= _clock.Now && round.IsWanted) Begin(round);
        if (_archiver.MayUpload && _snapshots.Begin(_clock.Now, _slots.IsReady) is { } shard) BeginSnapshot(shard);
        WakeForRounds();
    }

    private void OnAdvance()
    {
        WantTimeOfAllNodes(_archiver.Now);
        if (_newest.Failure is null) _newest.Hurry(_clock.Now);
    }

    private void OnCheckWanted()
    {
        _check.Hurry(_clock.Now);
        Wake(_clock.Now);
    }

    private void WantTimeOfAllNodes(long through)
    {
        WantTime(through);
        if (_node.Topology is not { } topology || !topology.Content.Features.Allows(Feature.ArchiveTimeRequests)) return;
        foreach (var other in topology.Content.Nodes)
        {
            if (other.Id == _node.Contact.Self.Id || !topology.Hears(other.Id) || topology.Content.IsReader(other.Id)) continue;
            var receiver = Context.ActorSelection($"{_node.AddressOf(other)}/user/{NodeGuardian.Name}/{TopologyActor.Name}");
            receiver.Tell(new ArchiveTimeWanted(through), Self);
        }
    }

    private void WantTime(long through)
    {
        _wantedTime.Want(through);
        Wake(_clock.Now);
    }

    private void AdvanceTime()
    {
        var step = _wantedTime.IsPending ? _wantedTime.Next(_archiver.Times, _archiver.Now) : WantedTime.Step.None;
        _archiver.IsTimeWanted = _wantedTime.IsPending;
        if (_wantedTime.IsPending) Wake(_clock.Now + RestLookMicros);
        foreach (int shard in step.Hurried) _node.ShardActor(shard)?.Tell(new TimeProofWanted(step.Goal), Self);
        if (!step.RenewsLease || _lease.IsRunning || _lease.Failure is not null || _clock.Now < _nextEarlyRenewalAt) return;
        _nextEarlyRenewalAt = _clock.Now + WantedTime.PaceMicros;
        _lease.Hurry(_clock.Now);
    }

    /// <summary>The changes in a tail can be restored by time once all other shards are archived as far.</summary>
    private void OnTailsUploaded()
    {
        if (_archiver.ChangedAt == _changedAt) return;
        _changedAt = _archiver.ChangedAt;
        WantTimeOfAllNodes(Math.Max(_changedAt, _archiver.Now));
    }

    /// <summary>Starts each task when it is due. Waiting for the next tick could cost a quarter of the recovery point objective.</summary>
    private void WakeForRounds()
    {
        foreach (var round in _rounds)
            if (!round.IsRunning && round.IsWanted) Wake(round.DueAt);
    }

    private void Wake(long at)
    {
        if (at >= _wakeAt) return;
        _wakeAt = at;
        Timers.StartSingleTimer(Tick.Instance, Tick.Instance, TimeSpan.FromMicroseconds(Math.Max(0, at - _clock.Now)));
    }

    private void OnSlotAnswer(SlotAnswer answer)
    {
        _slots.Answered(answer);
        if (!_led.Has(answer.Shard)) Wake(_clock.Now + SoonMicros);
    }

    private void Begin(ArchiveRound round) => round.Begin(_clock.Now, _ending.Token).PipeTo(
        Self, success: more => new RoundEnded(round, more, null), failure: error => new RoundEnded(round, false, error));

    private void OnRoundEnded(RoundEnded ended)
    {
        if (ended.Error is null)
        {
            if (ended.Round == _check) OnChecked();
            if (ended.Round == _contents) OnVerified();
            if (ended.Round == _newest) OnTailsUploaded();
            ended.Round.Succeeded(ended.More, _clock.Now);
            if (ended.More) Begin(ended.Round);
            if (ended.Round == _lease) LeaseKnown();
            if (_hasNewShards && ended.Round == _takeover) PublishHeadsSoon();
            LogStore();
            WakeForRounds();
            return;
        }

        if (_ending.IsCancellationRequested) return;
        if (ended.Error is not (StorageException or ObjectDisposedException))
            _log.Error(ended.Error, "archiving hit an internal error ({Step}); retrying", ended.Round.Name);
        _archiver.Counters.Failed();
        var pause = ended.Round.Failed(ended.Error.Message, _clock.Now);
        _failing = true;
        if (_clock.Now - _warnedAt < WarningMicros) return;
        _warnedAt = _clock.Now;
        _log.Warning("archiving is stalled: {Cause} ({Step}); retrying in {Seconds:F1} s. Nothing is lost, because the log is retained. "
            + "CLUSTER ARCHIVE STATUS shows the backlog", ended.Error.Message, ended.Round.Name, pause.TotalSeconds);
    }

    /// <summary>Each rotation of the credentials probes the store again.</summary>
    private void LogStore()
    {
        if (_archiver.Address is not { } address) return;
        if (_loggedMissing is null) _log.Info("archiving to {Address}", address);
        var missing = _archiver.MissingProtections;
        foreach (string one in missing.Except(_loggedMissing ?? []))
            _log.Warning("the archive's store lacks a protection: {Protection}", one);
        _loggedMissing = missing;
    }

    private void OnVerified()
    {
        _wantsCheck = true;
        _lease.Hurry(_clock.Now);
    }

    private void OnChecked()
    {
        var (topology, before) = (_node.Topology, _watch.Verdict?.Problem);
        if (_archiver.LastCheck!.Superseded is [var first, ..] superseded)
            _log.Warning("{Count} damaged objects of the archive are superseded, such as {Name}", superseded.Count, first);
        var voters = topology is null || !_archiver.HoldsLease ? []
            : topology.Content.Nodes.Where(node => topology.Hears(node.Id) && !topology.Content.IsReader(node.Id));
        _watch.Take(_archiver.LastCheck!, voters.Select(static node => (node.Id, node.Name)), _clock.Now);
        _archive.Report = _archive.Report with { Check = _watch.Verdict };
        if (_watch.IsTroubled) _info.Hurry(_clock.Now);
        if (_watch.Verdict!.Problem is { } problem && before is null)
            _log.Error("the archive cannot restore the cluster: {Cause}", problem);
        else if (_watch.Verdict.Problem is null && before is not null) _log.Info("the archive can restore the cluster again");
    }

    /// <summary>
    /// Polls another process's lease often, to notice its expiry early. Regaining the lease means that the store is back.
    /// </summary>
    private void LeaseKnown()
    {
        long now = _clock.Now;
        if (_archiver.MayUpload)
        {
            // Early renewals must not cut the pauses of failing tasks short.
            if (now < _nextRetryAt && _excludedAt is null) return;
            _nextRetryAt = now + (long)(LeaseInterval / 2).TotalMicroseconds;
            _excludedAt = null;
            TryAgainNow();
            return;
        }

        _lease.Hurry(now + 1_000_000);
        _excludedAt ??= now;
        if (now - _excludedAt < ExcludedMicros || now - _warnedAt < WarningMicros) return;
        _warnedAt = now;
        _log.Error("another process archives under this node's id: a copy of its data folder is running elsewhere. "
            + "This node archives nothing until that process stops; see CLUSTER ARCHIVE STATUS");
    }

    private void TryAgainNow()
    {
        foreach (var round in _rounds)
            if (round.Failure is not null) round.Hurry(_clock.Now);
    }

    /// <summary>
    /// Renews the lease soon after the first upload of new shards. It records their positions, which is how a missing tail is detected.
    /// </summary>
    private void PublishHeadsSoon()
    {
        (_hasNewShards, _wantsCheck) = (false, true);
        _newest.Hurry(_clock.Now);
        _lease.Hurry(_clock.Now + (long)(_archive.Settings.RpoTarget * 2).TotalMicroseconds);
    }

    private void Describe()
    {
        var archiver = _archiver;
        Task.Run(archiver.Describe)
            .PipeTo(Self, success: static shards => new Described(shards, null), failure: static error => new Described(null, error));
    }

    private void OnDescribed(Described described)
    {
        if (described.Shards is { } shards)
        {
            var failures = _rounds.Where(round => round.IsFailing(_archiver.MayUpload)).Select(round => $"{round.Name}: {round.Failure}");
            Publish(new ArchiveReport(_archiver.Address, _archiver.IsExcluded, shards, [.. failures, .. _snapshots.Failures]));
            foreach (var shard in _node.HoldsArchivedLog() ? [] : shards)
                if (shard.State == ShardArchiveState.Archiving) _slots.Archived(shard.Shard, shard.Segments);
            foreach (int shard in _behind.Look(shards)) GiveUp(shard);
            _led.AllowRests(shards, _archiver.HoldsLease);
            _led.ShowCopies(shards, _archiver.DescribedMove);
            LogProblems(shards);
            LogLosses();
            PlanSnapshots(shards);
            _wantsCheck |= _archive.TakeSuspicion();
            if (_failing && _archive.Report.IsWell)
            {
                _failing = false;
                _log.Info("archiving has resumed");
            }
        }
        else
        {
            // The previous report is stale and must not appear healthy.
            Publish(_archive.Report with { Failures = [$"the status: {described.Error!.Message}"] });
            _failing = true;
            if (_clock.Now - _warnedAt >= WarningMicros)
            {
                _warnedAt = _clock.Now;
                _log.Error(described.Error, "cannot determine the archive's status; retrying in a second");
            }
        }

        Timers.StartSingleTimer("describe", DescribeNow.Instance, Second);
    }

    private void Publish(ArchiveReport report)
    {
        _unwellAt = report.IsWell ? null : _unwellAt ?? _clock.Now;
        var steady = _archiver.Requests with { GetBytes = _archiver.Requests.GetBytes - _archiver.VerifiedBytes };
        var verdict = _led.Sources.Count > 0 ? _watch.Verdict : null;
        _archive.Report = report with
        {
            Check = _watch.Verdict,
            Restorable = verdict,
            IsInDoubt = verdict is not null && _watch is { IsTroubled: true, Verdict.Problem: null },
            IsAiling = _clock.Now - _unwellAt >= AilingMicros,
            MonthlyRequests = _archiver.Address is null ? null : _forecast.Next(steady, _clock.Now),
            MonthlyCheckBytes = verdict is not { } check ? null
                : RequestForecast.CheckBytes(_archive.Settings, check, report.Shards.Select(static shard => shard.Shard), _node.LeadsMeta),
        };
    }

    /// <summary>
    /// Logs a lasting problem after a few seconds, then every few minutes. The delay skips replicas that are only closing.
    /// </summary>
    private void LogProblems(IReadOnlyList<ShardArchiveStatus> shards)
    {
        foreach (var shard in shards)
        {
            int looks = _problemLooks[shard.Shard] = shard.Problem is null ? 0 : _problemLooks.GetValueOrDefault(shard.Shard) + 1;
            if (looks % ProblemLooks != ProblemLooksFirst) continue;
            _failing = true;
            _log.Warning("shard {Shard}: archiving is stalled: {Cause}. Its log is retained and other shards are unaffected; "
                + "see CLUSTER ARCHIVE STATUS", shard.Shard, shard.Problem!);
        }
    }

    private void LogLosses()
    {
        foreach (var loss in _archiver.TakeLosses())
        {
            if (loss.IsAbandoned)
            {
                _log.Error("shard {Shard} has lost records that the archive has, up to record {Last}. Archiving goes on in a new branch. "
                    + "`cluster archive verify --from URL` names the moment that restores the lost records", loss.Shard, loss.Last);
                continue;
            }

            string next = loss.IsRepaired ? "the log still has them, so they are uploaded again" : "the log no longer has them all, so a "
                + "snapshot starts a new chain. That period cannot be restored unless you recover the objects";
            _log.Error("shard {Shard}: archived records {First} to {Last} have disappeared from the archive: {Outlook}. "
                + "Find out what deletes them; `cluster archive verify --from URL` lists what is missing",
                loss.Shard, loss.First, loss.Last, next);
        }
    }

    private void GiveUp(int shard)
    {
        if (!_slots.IsReady(shard)) return; // the slot is already being renewed
        string reason = $"the archive was unreachable until the unarchived log exceeded {_archive.Settings.BehindBytesMax >> 20} MiB "
            + "(cluster.archive.when-behind = gap)";
        _log.Error("shard {Shard}: the archive now has a gap: {Cause}. A snapshot starts a new chain once the archive is reachable",
            shard, reason);
        _archiver.GiveUp(shard, reason);
        _slots.Renew(shard);
    }

    private void PlanSnapshots(IReadOnlyList<ShardArchiveStatus> shards)
    {
        var (wanted, orderedAt) = (_archive.SnapshotsWanted, _node.Topology?.Content.SnapshotOrderedAt);
        if (wanted != _snapshotsWanted || orderedAt != _orderedAt)
        {
            // A snapshot request suggests that an operator fixed the cause. Retry now, because writes may be blocked.
            TryAgainNow();
            _wantsCheck = true;
        }

        _snapshots.Plan(shards, all: wanted != _snapshotsWanted, _archiver.Now, orderedAt);
        (_snapshotsWanted, _orderedAt) = (wanted, orderedAt);
    }

    private void BeginSnapshot(int shard)
    {
        var wanted = new SnapshotWanted();
        Context.ActorSelection($"../{NodeGuardian.ShardName(shard)}").Tell(wanted, Self);
        var archiver = _archiver;
        var ending = _ending.Token;
        Task.Run(
            async () =>
            {
                if (await wanted.AnswerAsync(ending).ConfigureAwait(false) is { } start)
                    await archiver.UploadSnapshotAsync(shard, start, ending).ConfigureAwait(false);
            },
            ending).PipeTo(Self, success: () => new SnapshotEnded(shard, null), failure: error => new SnapshotEnded(shard, error));
    }

    private void OnSnapshotEnded(SnapshotEnded ended)
    {
        _snapshots.Ended(ended.Error?.Message, _clock.Now);
        _wantsCheck |= _watch.IsTroubled || _watch.Verdict?.Spoiled.Count > 0 || _archive.TestRestoreFailure is not null;
        if (ended.Error is null || _ending.IsCancellationRequested) return;
        _archiver.Counters.Failed();
        _log.Warning("archiving a snapshot of shard {Shard} failed: {Cause}; retrying in a minute", ended.Shard, ended.Error.Message);
    }

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }

    private sealed class DescribeNow
    {
        public static readonly DescribeNow Instance = new();
    }

    private sealed record RoundEnded(ArchiveRound Round, bool More, Exception? Error);

    private sealed record Described(IReadOnlyList<ShardArchiveStatus>? Shards, Exception? Error);

    private sealed record SnapshotEnded(int Shard, Exception? Error);
}
