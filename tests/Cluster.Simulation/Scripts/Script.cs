using System.Runtime.CompilerServices;
using System.Text;
using Cluster.Shards.Slots;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Slots;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>
/// Takes a simulated cluster through one case, step by step, under all its checks. Each step waits for an event and fails without it.
/// The seed only varies delays and settings, so a script must reach its case with every seed.
/// </summary>
internal sealed class Script(SimulatedWorld world)
{
    private const long PatienceMicros = 30_000_000;
    private const int TraceLines = 60;

    private readonly HistoryKey _key = world.Clients.NewKey(0, KeyWorkload.Register);

    /// <summary>One shard on three nodes, with a scrub.</summary>
    public static SimulationOptions Defaults { get; } = new()
    {
        Seed = 1, Scenario = Scenario.Scripted, Replicas = 3, Spares = 0, Shards = 1, SharesSyncs = false, DamagesFiles = true,
        SegmentBytes = 16 << 10, Renames = false, OperationsMin = 0,
    };

    public SimulatedWorld World => world;

    public ShardGroup Shard => world.Shards[0];

    public SimulatedReplica Leader => LeaderOf(Shard);

    /// <summary>The open ones.</summary>
    public SimulatedReplica[] Replicas =>
        [.. world.Nodes.Select(node => node.Find(Shard)).OfType<SimulatedReplica>().Where(static replica => replica.Core is not null)];

    public SimulatedReplica[] Followers => Array.FindAll(Replicas, static replica => !replica.Core!.IsLeading);

    public static void Run(Action<Script> steps) => Run(Defaults, steps);

    public static void Run(SimulationOptions options, Action<Script> steps)
    {
        for (int seed = 1; seed <= Loops.Of(10); seed++)
        {
            List<string> trace = [];
            try
            {
                SimulatedWorld.Run(options with { Seed = (ulong)seed, Trace = trace.Add, Script = Of(steps) });
            }
            catch (SimulationFailedException failure)
            {
                Assert.Fail($"{failure}\nThe trace ends with:\n{string.Join('\n', trace.TakeLast(TraceLines))}");
            }
        }
    }

    /// <summary>The steps begin once all shards serve. Slots have no limits.</summary>
    public static Action<SimulatedWorld> Of(Action<Script> steps) => world =>
    {
        var (script, slots) = (new Script(world), world.Settings.Slots);
        slots.Current = slots.Current with { Others = new ReplicationSlotLimits(0, 0, 0) };
        script.Converge();
        steps(script);
    };

    public void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        world.RunUntil(world.Loop.Now + PatienceMicros, condition);
        Assert.True(condition(), $"timed out waiting for {text}");
    }

    public void Pass(long micros) => world.RunUntil(world.Loop.Now + micros);

    public void Converge() => Until(() => Array.TrueForAll(world.Shards, static shard => shard.HasConverged));

    public SimulatedReplica LeaderOf(ShardGroup shard)
    {
        Until(() => shard.Leader?.Core is { CanAppend: true });
        return shard.Leader!;
    }

    /// <summary>Sends a batch, by default on a new connection. The function that it returns waits for the first reply.</summary>
    public Func<string> Send(
        SimulatedNode node, Action<CommandBatch> fill, Action<CommandBatch?>? done = null, ShardGroup? shard = null, Connection? on = null)
    {
        var (connection, batch) = (on ?? new Connection(world, node.Process!), CommandBatch.Rent());
        (batch.Session, batch.Policy) = (connection.Session, WritePolicy.Quorum);
        fill(batch);
        (ReplyKind Kind, string Text)? reply = null;
        new ClientBatch(world, connection, (shard ?? Shard).Id, batch, replies =>
        {
            done?.Invoke(replies);
            reply = replies is null
                ? (ReplyKind.Error, "the connection is lost")
                : (replies.ReplyTo(0).Kind, Encoding.Latin1.GetString(replies.ReplyBytes(0)));
        }).Send();
        return () =>
        {
            Until(() => reply is not null);
            Assert.False(reply!.Value.Kind == ReplyKind.Error, reply.Value.Text);
            return reply.Value.Text;
        };
    }

    public Func<string> Send(SimulatedNode node, Operation operation) => Send(
        node, batch => ValueCodec.Add(batch, operation),
        replies => world.Clients.Complete(operation, world.Clients.OutcomeOf(operation, replies, 0), replies, 0));

    /// <summary>Sends an operation that the key's history includes.</summary>
    public Func<string> Execute(SimulatedNode node, HistoryKey key, OperationKind kind)
    {
        Pass(1); // At the same instant, it would count as concurrent with the last one.
        var operation = world.Clients.NewOperation(key, kind);
        key.Add(operation);
        return Send(node, operation);
    }

    /// <param name="key">By default always the same, so that the older values are garbage.</param>
    public Func<string> SendWrite(SimulatedNode node, int bytes, HistoryKey? key = null)
    {
        var operation = world.Clients.NewOperation(key ?? _key, OperationKind.Set);
        operation.ValueBytes = bytes;
        return Send(node, operation);
    }

    public string Call(params string[] command) => Send(Leader.Node, batch => CollectionCodec.Call(batch, command))();

    /// <summary>Overwrites one key, and returns the commit LSN.</summary>
    public Lsn Write(int times = 1, int bytes = 900)
    {
        for (int i = 0; i < times; i++)
            SendWrite(Leader.Node, bytes)();
        return Leader.Core!.Commit;
    }

    public void AddKeys(int count, int bytes)
    {
        for (int i = 0; i < count; i++)
            SendWrite(Leader.Node, bytes, world.Clients.NewKey(0, KeyWorkload.Register))();
    }

    /// <summary>Writes records that these replicas merge and release, and returns the last.</summary>
    public Lsn ReleaseLog(SimulatedReplica[] replicas)
    {
        var garbage = Write(times: 8);
        // The newest sealed segment is never released.
        Seal(replicas);
        Seal(replicas);
        Until(() => Array.TrueForAll(replicas, replica => replica.Local.Store.FirstLsn > garbage));
        return garbage;
    }

    public void Seal(params SimulatedReplica[] replicas)
    {
        Converge();
        foreach (var replica in replicas)
            replica.Local.Store.Log.EndSegment();
        Write(bytes: 8);
        Converge();
    }

    /// <summary>Waits until the replica has stored that its whole log is synced. Before, damage would look like a torn write.</summary>
    public void AwaitStoredSync(SimulatedReplica replica) => Until(() => StoredSyncedLsn(replica) == replica.Core!.Last);

    public static Lsn StoredSyncedLsn(SimulatedReplica replica) =>
        ShardStateFile.Peek(replica.Node.Disk.Files, SimulatedDisk.FolderOf(replica.Shard)).Synced;

    public void Order(CommandKind kind, SimulatedNode node) => world.Faults.Order(Leader, kind, node.Id);

    public void Ask(SlotRequest request)
    {
        SlotAnswer? answer = null;
        Leader.Ask(request, reply => answer = (SlotAnswer)reply);
        Until(() => answer is not null);
        Assert.Equal(SlotVerdict.Done, answer!.Verdict);
    }

    /// <summary>Waits for the replica's next write to its log. The sync of that write runs only when the caller runs it.</summary>
    public SimulationEvent HoldNextSync(SimulatedReplica replica)
    {
        var (disk, log) = (replica.Node.Disk, replica.Local.Store.Log);
        SimulationEvent? held = null;
        disk.BeforeOperation = operation =>
        {
            if (operation.Name == "write" && operation.Path == log.Segments[^1].Path)
                disk.HoldsSyncs = syncs => held = syncs;
        };
        Until(() => held is not null);
        (disk.BeforeOperation, disk.HoldsSyncs) = (null, null);
        return held!;
    }

    /// <summary>Waits for the next sync of a file whose path begins so, and lets it fail.</summary>
    public void FailNextSync(SimulatedNode node, string path) => AtNextSync(node, path, () => node.Disk.FailsNextSync = true);

    /// <summary>Likewise, but the process dies before that sync, and leaves its writes in the page cache.</summary>
    public void DieAtNextSync(SimulatedNode node, string path) =>
        AtNextSync(node, path, () => (node.Disk.OperationsUntilCrash, node.Disk.LosesPower) = (1, false));

    public static void Crash(SimulatedNode node, bool losesPower)
    {
        node.Disk.LosesPower = losesPower;
        node.Crash();
    }

    /// <summary>Starts the node, and waits until its replica is open.</summary>
    public void Open(SimulatedNode node)
    {
        node.Start();
        Until(() => node.Find(Shard)!.Core is not null);
    }

    private void AtNextSync(SimulatedNode node, string path, Action fault)
    {
        node.Disk.BeforeOperation = operation =>
        {
            if (operation.Name != "sync" || !operation.Path.StartsWith(path, StringComparison.Ordinal))
                return;
            node.Disk.BeforeOperation = null;
            fault();
        };
        Until(() => node.Disk.BeforeOperation is null, $"a sync of {path}");
    }
}
