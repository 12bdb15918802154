using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>
/// All clients and their history. Clients are busy around faults and share few keys, so operations meet faults and each other.
/// A key with a long history is replaced by a new one.
/// </summary>
internal sealed class ClientPool
{
    private const int Clients = 4;

    /// <summary>One for each workload of strings, and a collection of any type.</summary>
    private const int KeysPerShard = 4;

    private readonly SimulatedWorld _world;
    private readonly SimulationRandom _random;
    private readonly SimulatedClient[] _clients = new SimulatedClient[Clients];
    private readonly HistoryKey[] _keys;
    private readonly HistoryKey[] _fillerKeys;
    private readonly HistoryKey[] _bulkKeys;
    private readonly List<Operation> _operations = [];
    private readonly Dictionary<(NodeProcess, int Shard), SimulatedCombiner> _combiners = [];
    private readonly List<long> _staleReadsAt = [];
    private readonly long[] _servedAt;
    private readonly long _busyThinkMicros;
    private long _busyUntil;
    private long _restsUntil;

    public ClientPool(SimulatedWorld world, SimulationRandom random)
    {
        (_world, _random) = (world, random);
        SessionRandom = new Random((int)random.Next());
        _busyThinkMicros = random.Between(10_000, 60_000);
        _servedAt = new long[world.DataShards];
        _keys = new HistoryKey[world.DataShards * KeysPerShard];
        _fillerKeys = new HistoryKey[world.DataShards];
        _bulkKeys = [.. Enumerable.Range(0, world.DataShards).Select(shard => NewKey(shard, KeyWorkload.Queue))];
        for (int i = 0; i < Clients; i++)
            _clients[i] = new SimulatedClient(world, this, random.Fork(), namesWrites: random.Chance(0.3));
        Restart();
    }

    public Random SessionRandom { get; }

    /// <summary>By key.</summary>
    public List<HistoryKey> History { get; } = [];

    public int KeyCount => History.Count;

    public HashSet<Guid> NamedSessions { get; } = [];

    /// <summary>When the faults stopped.</summary>
    public long CalmSince { get; private set; } = long.MaxValue;

    public bool IsCalm => CalmSince != long.MaxValue;

    /// <summary>The longest time between two successful replies of one shard.</summary>
    public long LongestPause { get; private set; }

    public long ThinkMicros => _world.Options.Scenario switch
    {
        Scenario.LeaderDies => 100_000,
        Scenario.LossyLinks => 5_000,
        Scenario.Failovers => IsCalm || _world.Loop.Now < _busyUntil ? 3_000 : 300_000,
        _ => IsCalm || _world.Loop.Now < _busyUntil ? _busyThinkMicros : 1_000_000,
    };

    /// <summary>All clients rest for this long, so shards can be parked.</summary>
    public long RestMicros => IsCalm ? 0 : Math.Max(0, _restsUntil - _world.Loop.Now);

    /// <summary>Every shard has served every client since the faults stopped, and no batch lacks its reply.</summary>
    public bool AllServed =>
        _world.Coverage.Operations >= _world.Options.OperationsMin
        && Array.TrueForAll(_clients, static client => client.IsServed)
        && Array.TrueForAll(_world.Nodes, static node => node.Process is not { Unanswered.Count: > 0 });

    private bool ExpiresFields =>
        _world.Options.ExpiresFields ?? (_world.Options.Scenario == Scenario.AllFaults && _world.Options.Seed % 3 == 2);

    public void Start()
    {
        _restsUntil = _world.Options.Scenario == Scenario.Transfers ? 5_000_000 : 500_000;
        Burst();
        if (_world.Settings.Parks)
            PlanRest();
        if (_world.Options.Scenario == Scenario.AllFaults)
            PlanBackground(_random.Between(150_000, 600_000));
        else if (_world.Options.Scenario == Scenario.LossyLinks)
            PlanBackground(20_000);
        else if (_world.Options.Scenario == Scenario.Failovers)
            PlanBackground(100_000);
    }

    /// <summary>The clients are busy for that long.</summary>
    public void Hurry(long micros)
    {
        Burst();
        _busyUntil = _world.Loop.Now + micros;
    }

    public void Burst()
    {
        _busyUntil = _world.Loop.Now + _random.Around(80_000);
        foreach (var client in _clients)
            client.Wake();
    }

    public void CalmDown()
    {
        CalmSince = _world.Loop.Now;
        foreach (var client in _clients)
            client.Wake();
    }

    /// <summary>Starts new keys and sessions.</summary>
    public void Restart()
    {
        foreach (var key in History)
            key.CheckedUntil = Math.Min(key.CheckedUntil, _world.Loop.Now);
        for (int i = 0; i < _keys.Length; i++)
            _keys[i] = NewKey(i / KeysPerShard, (KeyWorkload)(i % KeysPerShard));
        for (int i = 0; i < _fillerKeys.Length; i++)
            _fillerKeys[i] = NewKey(i, KeyWorkload.Register);
        foreach (var client in _clients)
            client.Restart();
    }

    /// <summary>Null if the chosen node is down.</summary>
    public Connection? Connect() =>
        _random.Pick(_world.Nodes) is { IsCurrent: true, Process: { } process } ? new Connection(_world, process) : null;

    public Operation? Find(long id) => id >= 1 && id <= _operations.Count ? _operations[(int)id - 1] : null;

    public Operation NewOperation(HistoryKey key, OperationKind kind)
    {
        long id = ++_world.Coverage.Operations;
        var operation = new Operation(id, kind, key, id, _world.Loop.Now);
        if (key.Workload == KeyWorkload.Register)
            operation.ValueBytes =
                (int)(_random.Chance(0.15) ? _random.Between(400, 3 * DrawnSettings.LargeBatchBytes) : _random.Between(8, 200));
        _operations.Add(operation);
        return operation;
    }

    public Operation DrawOperation(int shard, KeyWorkload workload, bool isRead)
    {
        ref var key = ref _keys[shard * KeysPerShard + (int)workload];
        if (key.IsFull)
            key = NewKey(shard, key.Workload);
        var operation = NewOperation(key, isRead ? OperationKind.Get : key.DrawKind(_random));
        if (key.Workload == KeyWorkload.Register && _random.Chance(0.3))
        {
            if (operation.Kind == OperationKind.Get)
                operation.Watch = WatchToken.Unknown;
            else
                operation.LivesFor = _random.Between(10_000, _random.Chance(0.5) ? 200_000 : 5_000_000);
        }

        if (ExpiresFields && key.Workload == KeyWorkload.Hash && _random.Chance(0.7))
            operation.LivesFor = _random.Between(10_000, _random.Chance(0.7) ? 400_000 : 5_000_000);
        key.Add(operation);
        return operation;
    }

    public WritePolicy DrawPolicy() => _random.Below(_world.Options.Scenario != Scenario.AllFaults ? 1 : IsCalm ? 13 : 16) switch
    {
        < 11 => WritePolicy.Quorum,
        11 => WritePolicy.Local,
        12 => WritePolicy.All,
        < 15 => WritePolicy.AckN((int)_random.Between(1, 2)),
        _ => WritePolicy.Regions((int)_random.Between(1, 3)),
    };

    /// <summary>A write that a failover may lose under its policy counts as unknown.</summary>
    public Outcome OutcomeOf(Operation operation, CommandBatch? replies, int index)
    {
        if (replies is null)
            return Outcome.Unknown;
        if (replies.ReplyTo(index).Kind == ReplyKind.Error)
            return OutcomeOfError(operation, Encoding.UTF8.GetString(replies.ReplyBytes(index)));
        if (operation.Kind != OperationKind.Get && ShardChecker.MayLose(replies.Policy, MostVotersOf(replies.Shard)))
            return Outcome.Unknown;

        // A transaction may abort although the value is unchanged, for example after a change that was undone.
        return operation.Kind == OperationKind.CompareAndSet && replies.ReplyTo(index).Kind == ReplyKind.Nil
            ? Outcome.Rejected
            : Outcome.Ok;
    }

    public void Complete(Operation operation, Outcome outcome, CommandBatch? replies, int index)
    {
        long now = _world.Loop.Now;
        operation.Complete(outcome, outcome == Outcome.Ok ? ValueCodec.ResultOf(replies!, index, operation) : 0, now);
        _world.Trace($"client: {operation}");
        _world.Coverage.Count(operation);
        if (outcome != Outcome.Ok)
            return;
        ref long servedAt = ref _servedAt[operation.History.Shard];
        LongestPause = servedAt > 0 ? Math.Max(LongestPause, now - servedAt) : LongestPause;
        servedAt = now;
    }

    /// <summary>Reads from every replica that still leads an older term. None of them may serve the read itself.</summary>
    public void ProbeOldLeaders(SimulatedReplica elected)
    {
        foreach (var node in _world.Nodes)
        {
            if (elected.Shard.Index < _world.DataShards && node != elected.Node && node.Find(elected.Shard) is { Core.IsLeading: true } old)
                _world.Loop.After(10, () => Read(old.Process, elected.Shard.Id, fromReplica: false));
        }
    }

    /// <summary>A lease has outlasted a frozen clock. The history leaves out the reads that are under way, but no write.</summary>
    public void MayReadStaleNow()
    {
        _world.Coverage.ReadsAfterFreezeExempt++;
        _staleReadsAt.Add(_world.Loop.Now);
    }

    public bool MayHaveReadStaleSince(long moment) => _staleReadsAt is [.., var last] && last >= moment;

    public void CheckHistory()
    {
        // An unsafe recovery may commit records that a later leader had discarded.
        var rejected = _operations.Find(static o => o.Outcome == Outcome.Rejected && o.CommittedAt < o.History.CheckedUntil);
        if (rejected is not null)
            _world.Fail($"a rejected write is committed: {rejected}");
        var checker = new LinearizabilityChecker();
        foreach (var key in History)
        {
            key.Operations.RemoveAll(static operation => operation.Outcome == Outcome.Rejected);
            key.Operations.RemoveAll(read =>
                read.Kind == OperationKind.Get && _staleReadsAt.Exists(at => read.InvokedAt <= at && at <= read.ReturnedAt));
            if (checker.IsLinearizable(key.Operations, key.CheckedUntil))
                continue;
            long end = checker.FirstBadMoment(key.Operations);
            string prefix = string.Join("\n  ", key.Operations.Where(operation => operation.InvokedAt <= end));
            _world.Fail($"shard {key.Shard}: the history of key {key.Key} is not linearizable\n  through {end / 1e6:F6}:\n  {prefix}");
        }

        _world.Coverage.KeysUndecided = checker.Undecided;
    }

    /// <summary>A rerouted batch names the shard that it was made for.</summary>
    private int MostVotersOf(int shard) =>
        _world.Moves is null ? _world.Shards[shard].Records.MostVoters : _world.Shards.Max(static any => any.Records.MostVoters);

    private Outcome OutcomeOfError(Operation operation, string error)
    {
        _world.Trace($"client: #{operation.Id} gets {error}");
        string code = error[..error.IndexOf(' ', StringComparison.Ordinal)];
        // A long reply is kept for a limited time, and a long command has one.
        if (code == "APPLIED" && _world.Loop.Now - operation.InvokedAt > _world.Settings.Shards.WriteTimeout.TotalMicroseconds)
            return Outcome.Unknown;
        if (error.StartsWith("ERR the command was stopped", StringComparison.Ordinal))
            return Outcome.Rejected;
        if (error.EndsWith(MemoryRules.Full, StringComparison.Ordinal) && _world.Settings.Limit.Policy.IsVolatile)
            return Outcome.Rejected;
        if (_world.Options.Scenario is Scenario.Transfers or Scenario.Failovers
            || code is not ("UNKNOWN" or "TRYAGAIN" or "CLUSTERDOWN" or "NOREPLICAS" or "MISCONF" or "SESSIONGAP" or "SESSIONMOVED"))
            _world.Fail($"operation {operation.Id} gets an unexpected error: {error}");
        _world.Coverage.WritesWithoutSpace += error.StartsWith("MISCONF the disk", StringComparison.Ordinal) ? 1 : 0;
        _world.Coverage.SessionGaps += code == "SESSIONGAP" ? 1 : 0;
        _world.Coverage.SessionsMoved += code == "SESSIONMOVED" ? 1 : 0;
        _world.Coverage.PoliciesImpossible += code == "NOREPLICAS" ? 1 : 0;
        _world.Coverage.WritesForAbsentRejected += error.StartsWith("NOREPLICAS all", StringComparison.Ordinal) ? 1 : 0;
        return code == "UNKNOWN" && _world.Options.SeamBug != SeamBug.RetryableErrorForAppended ? Outcome.Unknown : Outcome.Rejected;
    }

    private void PlanRest() => _world.Loop.After(_random.Around(5_000_000), () =>
    {
        _restsUntil = _world.Loop.Now + _random.Around(2_000_000);
        PlanRest();
    });

    /// <summary>Background writes fill segments and give isolated leaders a log tail. They also go to excluded nodes.</summary>
    private void PlanBackground(long meanMicros) => _world.Loop.After(RestMicros + _random.Around(meanMicros), () =>
    {
        if (IsCalm)
            return;
        PlanBackground(meanMicros);
        if (_random.Pick(_world.Nodes).Process is not { } process)
            return;
        if (_random.Chance(0.3))
            SendBlocking(process, _keys[_random.Below(_world.DataShards) * KeysPerShard + (int)KeyWorkload.Queue]);
        if (_random.Chance(0.1))
            SendCombined(process, _random.Below(_world.DataShards));
        if (_random.Chance(ExpiresFields ? 0.05 : 0.015))
            SendBulk(process, _random.Pick(_bulkKeys));
        var operation = NewOperation(_random.Pick(_fillerKeys), OperationKind.Set);
        operation.ValueBytes = (int)_random.Between(300, 1_300);
        var (connection, batch) = (new Connection(_world, process), CommandBatch.Rent());
        batch.Session = _random.Chance(0.3) || _world.Options.Scenario == Scenario.Failovers ? connection.Session : null;
        ValueCodec.Add(batch, operation);
        _world.Trace(process.Node, $"client sends in the background: {operation}");
        int shard = operation.History.Shard;
        new ClientBatch(_world, connection, shard, batch, replies =>
            Complete(operation, OutcomeOf(operation, replies, 0), replies, 0)).Send();
        if (_random.Chance(0.2))
            Read(process, shard, fromReplica: true);
    });

    private void SendBlocking(NodeProcess process, HistoryKey key)
    {
        // An excluded node serves another lineage, which the key's history does not describe.
        if (!process.Node.IsCurrent || key.IsFull || key.Workload is not (KeyWorkload.Queue or KeyWorkload.SortedSet))
            return;
        var (connection, batch, operation) = (new Connection(_world, process), CommandBatch.Rent(), NewOperation(key, OperationKind.Pop));
        key.Add(operation);
        batch.Session = connection.Session;
        CollectionCodec.AddBlocking(batch, operation, process.Router.QueueOf(key.Shard), millis: _random.Between(50, 3000));
        _world.Trace(process.Node, $"client blocks: {operation}");
        var call = batch.Blocked!;
        new ClientBatch(_world, connection, key.Shard, batch, replies =>
        {
            Complete(operation, OutcomeOf(operation, replies, 0), replies, 0);
            _world.Coverage.WaitersServed += operation.Result != 0 && call.Tries > 1 ? 1 : 0;
        }).Send();
    }

    /// <summary>Several new connections push to one collection at the same moment (C29).</summary>
    private void SendCombined(NodeProcess process, int shard)
    {
        var key = _keys[shard * KeysPerShard + (int)KeyWorkload.Queue];
        if (!process.Node.IsCurrent || key.IsFull)
            return;
        if (!_combiners.TryGetValue((process, shard), out var combiner))
            combiner = _combiners[(process, shard)] = new SimulatedCombiner(_world, process, shard);
        for (long left = _random.Between(2, 3); left > 0; left--)
        {
            var (connection, batch) = (new Connection(_world, process), CommandBatch.Rent());
            var operation = NewOperation(key, OperationKind.Push);
            key.Add(operation);
            (batch.Session, batch.Policy) = (connection.Session, WritePolicy.Quorum);
            ValueCodec.Add(batch, operation);
            _world.Trace(process.Node, $"client sends with others: {operation}");
            new ClientBatch(_world, connection, shard, batch, replies => Complete(operation, OutcomeOf(operation, replies, 0), replies, 0))
            {
                Combiner = combiner,
            }.Send();
        }
    }

    private void SendBulk(NodeProcess process, HistoryKey key)
    {
        var batch = CommandBatch.Rent();
        var (elements, livesFor) = ((int)_random.Between(20, 40), _random.Around(300_000) + 1);
        if (ExpiresFields && key.Workload == KeyWorkload.Hash)
            CollectionCodec.AddBulkFields(batch, key.Key, elements, livesFor);
        else
            CollectionCodec.AddBulk(batch, key.Key, elements, livesFor);
        var connection = new Connection(_world, process);
        batch.Session = _world.Options.Scenario == Scenario.Failovers ? connection.Session : null;
        new ClientBatch(_world, connection, key.Shard, batch, static _ => { }).Send();
    }

    /// <summary>Even a READONLY read returns only committed values.</summary>
    private void Read(NodeProcess process, int shard, bool fromReplica)
    {
        var (batch, operation) = (CommandBatch.Rent(), NewOperation(_fillerKeys[shard], OperationKind.Get));
        batch.ReadOnly = fromReplica;
        ValueCodec.Add(batch, operation);
        new ClientBatch(_world, new Connection(_world, process), shard, batch, replies =>
        {
            if (replies?.ReplyTo(0).Kind != ReplyKind.Bulk)
                return;
            _world.Coverage.ReplicaReads += fromReplica ? 1 : 0;
            if (Find(ValueCodec.ResultOf(replies, 0, operation)) is not { CommittedAt: not null } writer || writer.Key != operation.Key)
                _world.Fail($"shard {shard}, node {process.Node.Index}: returns a value that is not committed");
        }).Send();
    }

    public HistoryKey NewKey(int shard, KeyWorkload workload)
    {
        if (workload >= KeyWorkload.Queue)
        {
            workload = (KeyWorkload)_random.Between((int)KeyWorkload.Queue, (int)KeyWorkload.SortedSet);
            if (ExpiresFields && _random.Chance(0.6))
                workload = KeyWorkload.Hash;
        }

        // A script may use only keys that hash to its shard, and a move sorts all by their hash. So other numbers are left out.
        while ((workload >= KeyWorkload.Queue || _world.Moves is not null)
            && HashSlot.ToShard(HashSlot.Of(BitConverter.GetBytes(History.Count)), _world.DataShards) != shard)
            History.Add(new HistoryKey(shard, History.Count, workload));
        History.Add(new HistoryKey(shard, History.Count, workload));
        return History[^1];
    }
}
