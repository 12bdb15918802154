using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Slots;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Simulation.Checks;
using Cluster.Simulation.World;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Snapshots;

namespace Cluster.Simulation.Nodes;

/// <summary>Replaces the actor around the product's <see cref="ShardHost"/>: a mailbox that runs as an event, and a log.</summary>
internal sealed class SimulatedReplica : SimulationEvent, IShardMailbox, IShardLogger
{
    private readonly SimulatedWorld _world;
    private readonly Queue<object> _mailbox = new();

    /// <summary>Slot and topology requests that the host has received. Only a leader may keep them waiting.</summary>
    private readonly List<IShardMailbox> _unanswered = [];

    private bool _isScheduled;
    private bool _isStopped;

    public SimulatedReplica(SimulatedWorld world, NodeProcess process, ShardGroup shard, ShardServices services, LocalShard local)
    {
        (_world, Process, Shard, Local) = (world, process, shard, local);
        Checker = shard.Replicas[Node.Index];
        Host = new ShardHost(services with { AdjustCore = Starting, EffectObserver = Observe }, local, this, this);
        process.CellOf(shard).ArchivesRests = world.Settings.ArchivesRests;
        Host.Start();
    }

    public NodeProcess Process { get; }

    public SimulatedNode Node => Process.Node;

    public ShardGroup Shard { get; }

    public ShardHost Host { get; }

    public LocalShard Local { get; }

    public ReplicaChecker Checker { get; }

    /// <summary>Null while the store is not open.</summary>
    public ReplicaCore? Core => Host.Core;

    /// <summary>Of the running core.</summary>
    public ReadMode Reads { get; private set; }

    public bool HoldsLease => Core is { ConfirmedUntil: not long.MaxValue and var until } && Node.Clock.Now < until;

    /// <summary>The message that the host is processing.</summary>
    public object? Current { get; private set; }

    /// <summary>The dispatcher is busy until then, while timers and links continue.</summary>
    public long StalledUntil { get; set; }

    /// <summary>The messages that the host has processed.</summary>
    public long Turns { get; private set; }

    public bool HasMessages => _mailbox.Count > 0;

    public void Post(object message)
    {
        _mailbox.Enqueue(message);
        if (!_isScheduled)
            Schedule();
    }

    public void Ask(object request, Action<object>? reply = null) => Post(new ShardRequest(request, new ReplyMailbox(this, reply)));

    public override void Run()
    {
        if (_isStopped || !Process.MayRun(this))
            return;
        for (int count = _mailbox.Count; count > 0; count--)
            Receive(_mailbox.Dequeue());
        _isScheduled = false;
        if (_mailbox.Count > 0)
            Schedule();
    }

    public void Stop()
    {
        _isStopped = true;
        Host.Stop();
    }

    public void Write(Akka.Event.LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        string text = IShardLogger.TextOf(template, fields);
        _world.Coverage.LeavingLeadersMoved += text.EndsWith("this node is leaving", StringComparison.Ordinal) ? 1 : 0;
        if (level == Akka.Event.LogLevel.ErrorLevel) Failed(cause, text);
        else _world.Trace(this, $"{text}");
    }

    /// <summary>Only an injected fault may cause an exception.</summary>
    private void Failed(Exception? cause, string text)
    {
        _world.Trace(this, $"error: {text}: {cause?.Message}");

        // The operator does what the alarm says, where the shard cannot heal. The checks still allow no committed record to go.
        // Nodes that an unsafe recovery has excluded get no such help: its survivor may have had the only copy.
        Local.AcceptsLoss |=
            text.Contains("--accept-loss", StringComparison.Ordinal) && Node.IsCurrent && _world.Faults.MayNeedOperator(Shard);
        bool isExpected = cause is null
            or StorageFailedException
            or ShardFolderException { Problem: ShardFolderProblem.Missing or ShardFolderProblem.HalfCreated }
            or SnapshotException { Problem: SnapshotProblem.NotNewer };
        isExpected |= cause is WalCorruptException or StateFileException && _world.Faults.Damage.HasStruck;
        isExpected |= cause is SnapshotException { Problem: SnapshotProblem.NoSpace } && _world.Coverage.FullDisks > 0;

        if (!isExpected && !Node.Disk.HasCrashed)
            _world.Fail($"{this}: {cause!.Message} ({text})", cause);
    }

    public override string ToString() => $"shard {ShardId.TextOf(Shard.Id)}, node {Node.Index}";

    private void Schedule()
    {
        _isScheduled = true;
        long delay = _world.Faults.Sometimes(0.1) ? _world.Random.Around(1_000) : 5;
        _world.Loop.After(Math.Max(delay, StalledUntil - _world.Loop.Now), this);
    }

    private void Receive(object message)
    {
        Current = message = _world.Bugs?.Receiving(this, message) ?? message;
        if (_world.Options.TracesMessages)
            _world.Trace(this, $"< {MessageText.Of(message)}");
        Turns++;
        _world.Coverage.Count(message);
        Checker.BeforeMessage(message);
        if (message is ShardRequest { Message: SlotRequest or ProposeTopology } request)
            _unanswered.Add(request.ReplyTo);
        bool wasLost = message is ShardInbound { Message: LeaderNotice or NotAMemberMessage or RollCallMessage }
            && Core is null && PrivateState.IsLost(Host);
        _world.Clocks.Uses(Process);
        var restBefore = Process.CellOf(Shard).Rest;
        if (!Host.Receive(message))
            _world.Fail($"{this}: does not handle {message}");
        if (Host.Failure is { } failure)
            _world.Fail($"{this}: is fenced: {failure.Message}", failure);
        if (_unanswered.Count > 0 && Core is not { IsLeading: true })
            _world.Fail($"{this}: does not lead, but owes a reply to a slot or topology request");
        if (wasLost && !PrivateState.IsLost(Host) && Node.HasFolder(Shard))
        {
            _world.Coverage.DamagedFoldersGivenUp++;
            Checker.FolderDeleted();
        }

        Checker.AfterMessage(this);
        if (Process.CellOf(Shard).Rest is { } rest && !ReferenceEquals(rest, restBefore))
            Shard.Checker.Rests.Published(this, rest);
        _world.Moves?.Checker.AfterMessage(this);
        _world.Bugs?.AfterMessage(this);
        _world.Mix(this);
        Current = null;
    }

    private ReplicaStart Starting(ReplicaStart start)
    {
        start = start with { Settings = _world.Settings.Adjust(start.Settings, Node.Index) };
        start = _world.Bugs?.Starting(this, start) ?? start;
        Reads = start.Settings.Reads;
        Checker.Started(this, start);
        return start;
    }

    private void Observe(in Effect effect)
    {
        _world.Coverage.Count(effect);
        _world.Effects?.Add(_world.Loop.Now, this, effect);
        if (effect is { Kind: EffectKind.RoleChanged, Role: ReplicaRole.Candidate } && Current is ShardInbound { Message: RollCallMessage })
            _world.Coverage.ShardsContinued++;
        Checker.BeforeEffect(effect);
        if (effect.Kind == EffectKind.PersistState)
            Shard.Checker.Rounds.Saves(this, effect.State);
        _world.Bugs?.BeforeEffect(this, effect);
        if (effect.Kind is EffectKind.TruncateAfter or EffectKind.InstallSnapshot)
            _world.Faults.RewritesFiles(Node);
        if (effect is not { Kind: EffectKind.RoleChanged, Role: ReplicaRole.Leader })
            return;
        _world.Faults.LeaderElected(this);
        _world.Clients.ProbeOldLeaders(this);
    }

    private sealed class ReplyMailbox(SimulatedReplica replica, Action<object>? reply) : IShardMailbox
    {
        public void Post(object message)
        {
            replica._unanswered.Remove(this);
            reply?.Invoke(message);
        }
    }
}
