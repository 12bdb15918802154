using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Cluster.PlantedBugs;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Faults;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>A cluster on one thread in virtual time: nodes, network, clients, faults and checks. The options determine the run.</summary>
internal sealed class SimulatedWorld : IDisposable
{
    /// <summary>The true time at the start of virtual time, µs since 1970.</summary>
    public const long EpochMicros = 1_900_000_000_000_000;

    /// <summary>Service must return within this time after the faults stop.</summary>
    private const long RecoveryMicros = 10_000_000;

    /// <summary>A replica may wait this long to reopen after storage failures. It then has half of the recovery time.</summary>
    private const long BackOffMicrosMax = 30_000_000;

    private readonly bool _hasSlotHolders;
    private SimulationFailedException? _failure;
    private long _lastId;

    public SimulatedWorld(SimulationOptions options)
    {
        bool isWild = options.Scenario == Scenario.AllFaults;
        bool moves = options.HasFeeds || (options.Moves ?? (isWild && options.Seed / 6 % 3 == 1));
        Options = options = moves ? options with { Places = false, Recovers = false, Evicts = false } : options;
        Random = new SimulationRandom(options.Seed * 0x2545F4914F6CDD1D + 1);
        bool places = options.Places ?? (isWild && Random.Chance(0.4));
        _hasSlotHolders = options.HasSlotHolders ?? (isWild && Random.Chance(0.4));
        Replicas = options.Replicas ?? (Random.Chance(0.8) ? 3 : 5);
        DataShards = options.Shards ?? (Random.Chance(0.75) ? 1 : 2);
        Settings = new DrawnSettings(options, Random.Fork());
        Clocks = new ClockChecker(this);
        Moves = moves ? new SimulatedMoves(this, Random.Fork()) : null;
        Bugs = options.SeamBug == SeamBug.None && options.CoreBug == PlantedBug.None ? null : new BugInjector(options);
        Shards = new ShardGroup[DataShards + (places ? 1 : 0)];
        int readers = !(options.HasReaders ?? (isWild && options.Seed % 13 < 4)) ? 0 : options.Seed % 17 < 5 ? 2 : 1;
        Nodes = new SimulatedNode[Replicas + Math.Max(readers, options.Spares ?? Random.Below(3))];
        FirstReaders = [.. Enumerable.Range(Nodes.Length - readers, readers).Select(NodeId)];
        for (int i = 0; i < Nodes.Length; i++)
            Nodes[i] = new SimulatedNode(this, i);
        for (int i = 0; i < Shards.Length; i++)
            Shards[i] = NewShard(i);
        Regions = Nodes.ToDictionary(node => node.Id, node => RegionOf(node.Index));
        Network = new Network(this, Random.Fork(), Nodes.Length);
        Placement = places ? MetaPlacement.First(this) : null;
        Clients = new ClientPool(this, Random.Fork());
        Faults = new FaultPlan(this, Random.Fork());
    }

    public static ClusterLineage FirstLineage { get; } = new(new Guid(99, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0), 0, Guid.Empty);

    public SimulationOptions Options { get; }

    public EventLoop Loop { get; } = new();

    public SimulationRandom Random { get; }

    public DrawnSettings Settings { get; }

    /// <summary>The replication factor.</summary>
    public int Replicas { get; }

    /// <summary>Those of the first topology.</summary>
    public int DataShards { get; }

    public SimulatedNode[] Nodes { get; }

    /// <summary>The last nodes. Only a run with a meta shard changes roles.</summary>
    public ImmutableArray<Guid> FirstReaders { get; }

    public ShardGroup[] Shards { get; private set; }

    public IReadOnlyDictionary<Guid, int> Regions { get; }

    public Network Network { get; }

    /// <summary>Null in a run without a meta shard.</summary>
    public MetaPlacement? Placement { get; private set; }

    /// <summary>Null in a run without moves.</summary>
    public SimulatedMoves? Moves { get; }

    public ClientPool Clients { get; }

    public DatabaseChecker Databases => field ??= new DatabaseChecker(this);

    public FaultPlan Faults { get; }

    /// <summary>Null unless a bug is planted.</summary>
    public BugInjector? Bugs { get; }

    public ClockChecker Clocks { get; }

    public Coverage Coverage { get; } = new();

    /// <summary>A hash of the time and the replica's state after each message.</summary>
    public ulong Fingerprint { get; private set; }

    /// <summary>Null unless the run is to be compared with that of another build.</summary>
    public EffectDigest? Effects { get; init; }

    public bool Tracing => Options.Trace is not null;

    public static Guid NodeId(int index) => new(index + 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public static int IndexOf(Guid node) => MemoryMarshal.Cast<Guid, int>(new ReadOnlySpan<Guid>(in node))[0] - 1;

    public static int RegionOf(int node) => node % 3;

    public static string NameOf(Guid? node) => node is { } id && id != Guid.Empty ? $"n{IndexOf(id)}" : "none";

    public static Coverage Run(SimulationOptions options)
    {
        using var world = new SimulatedWorld(options);
        return world.Run();
    }

    public SimulatedNode NodeOf(Guid node) => Nodes[IndexOf(node)];

    public long NextId() => ++_lastId;

    /// <summary>Throws <see cref="SimulationFailedException"/> at the first violation.</summary>
    public Coverage Run()
    {
        // Under a test runner's context, task continuations would move to other threads.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        PlantedBuild.Plant(Options.CoreBug);
        try
        {
            foreach (var node in Nodes)
                Loop.After(Random.Between(0, 500_000), node.Start);
            if (Options.Script is { } script)
                script(this);
            else
                RunScenario();
            Faults.End();
            Clients.CalmDown();
            RunUntilRecovered();
            Clients.CheckHistory();
        }
        catch (Exception error) when (error is not SimulationFailedException)
        {
            Fail(error.Message, error);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }

        (Coverage.Events, Coverage.VirtualSeconds) = (Loop.Executed, Loop.Now / 1_000_000);
        return Coverage;
    }

    /// <summary>Runs events until that time, or until the condition holds after one of them.</summary>
    public void RunUntil(long until, Func<bool>? condition = null)
    {
        while (condition?.Invoke() != true && Loop.RunNext(until))
        {
            if (_failure is not null)
                throw _failure;
        }
    }

    /// <summary>Continues after an unsafe recovery. Committed data may be lost, so clients start new keys and sessions.</summary>
    public void ContinueWith(ShardGroup[] shards, MetaPlacement? placement)
    {
        (Shards, Placement) = (shards, placement);
        StartSlotHolders();
        Clients.Restart();
    }

    /// <summary>For the children of a move.</summary>
    public void AddShards(int count)
    {
        Shards = [.. Shards, .. Enumerable.Range(Shards.Length, count - Shards.Length).Select(NewShard)];
        foreach (var node in Nodes)
            node.Shards = Shards;
    }

    /// <summary>The first violation is kept, because the product may catch the exception.</summary>
    [DoesNotReturn]
    public void Fail(string violation, Exception? cause = null) =>
        throw (_failure ??= new SimulationFailedException(Options.Seed, Loop.Now, violation, cause));

    public void Trace([InterpolatedStringHandlerArgument("")] ref TraceText text) =>
        Options.Trace?.Invoke($"{Loop.Now / 1e6,10:F6} {text.ToStringAndClear()}");

    public void Trace(SimulatedNode node, [InterpolatedStringHandlerArgument("")] ref TraceText text) =>
        Trace($"node {node.Index}: {text.ToStringAndClear()}");

    public void Trace(SimulatedReplica replica, [InterpolatedStringHandlerArgument("")] ref TraceText text) =>
        Trace($"{replica}: {text.ToStringAndClear()}");

    public void Mix(SimulatedReplica replica)
    {
        ulong state = (ulong)(Loop.Now * 64 + replica.Node.Index * 8 + replica.Shard.Index);
        if (replica.Core is { } core)
            state ^= replica.Checker.Log.Last.Digest + (ulong)(core.Commit.Value * 1024 + core.Term.Value * 8 + (int)core.Role);
        Fingerprint = (Fingerprint ^ state) * 1099511628211;
    }

    public void Dispose()
    {
        foreach (var node in Nodes)
            node.Process?.FreeMemory();
        Network.Dispose();
    }

    private ShardGroup NewShard(int index)
    {
        var voters = Enumerable.Range(index, Replicas).Select(node => new Member(NodeId(node % (Nodes.Length - FirstReaders.Length)), 1));
        var first = new Configuration(Lsn.None, [.. voters], []);
        return new ShardGroup(this, index, first, new RecordTree(first));
    }

    private void RunScenario()
    {
        StartSlotHolders();
        Clients.Start();
        if (Options.HasDatabases ?? (Options.Scenario == Scenario.AllFaults && Options.Seed % 5 is 1 or 4))
            new DatabaseClients(this, Random.Fork()).Start();
        if (Options.Scenario == Scenario.AllFaults && Settings.LevelRaisedAt != long.MaxValue && Options.Seed % 31 < 16)
            new LoneReaders(this, Random.Fork()).Start();
        Moves?.Start();
        Faults.Begin();
        RunUntil(Options.FaultMicros);
    }

    private void StartSlotHolders()
    {
        for (int i = 0; _hasSlotHolders && i < DataShards; i++)
            new SlotHolder(this, Random.Fork(), Shards[i]).Start();
    }

    private void RunUntilRecovered()
    {
        long backOff = Nodes.SelectMany(static node => node.Replicas)
            .Max(replica => replica.Node.Clock.ToVirtualTime(PrivateState.ReopensAt(replica.Host)) - Loop.Now);
        long limit = Math.Max(RecoveryMicros, Math.Min(backOff, BackOffMicrosMax) + RecoveryMicros / 2);
        while (!Clients.AllServed || !Array.TrueForAll(Shards, static shard => shard.AllServe) || Faults.Damage.Describe() != ""
            || Moves is { IsSettled: false })
        {
            if (Faults.QuietMicros >= limit)
            {
                string unanswered = string.Concat(Nodes.SelectMany(static node => node.Process?.Unanswered ?? []));
                Fail($"no recovery after the faults stopped{string.Concat<ShardGroup>(Shards)}{unanswered}{Faults.Damage.Describe()}");
            }

            RunUntil(Loop.Now + 100_000);
        }
    }
}
