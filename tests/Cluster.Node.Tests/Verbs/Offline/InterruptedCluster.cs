using System.Text;
using Cluster.Node.Verbs.Offline;
using Cluster.Replication;
using Cluster.Server.Resources;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Records;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.TestSupport.Storage;
using BootstrapState = Cluster.Shards.Topology.Bootstrap.BootstrapState;

namespace Cluster.Node.Tests.Verbs.Offline;

/// <summary>
/// The disks of two survivors of five nodes, under /node-1 and /node-2 of one crashable file system. Their ten shards of three replicas
/// cover every outcome of an unsafe recovery.
/// </summary>
internal sealed class InterruptedCluster : ILogListener
{
    public const int Shards = 10;

    /// <summary>On node 1: diverged from its leader. Node 1 must restart it empty.</summary>
    public const int Diverged = 3;

    /// <summary>On node 2: the only surviving replica, after a machine crash without fsync.</summary>
    public const int Doubtful = 6;

    /// <summary>Node 2: a learner with a longer log than node 1, the only voter that is left.</summary>
    public const int Learned = 8;

    public const string GivenUp = "node-3,node-4,node-5";
    private const int Records = 12;

    private static readonly ManualTimeProvider Time = new();

    private InterruptedCluster(SimulatedFileLayer files) => Files = files;

    public SimulatedFileLayer Files { get; private set; }

    /// <summary>The machine's boot id. A power loss changes it.</summary>
    public Guid Boot { get; private set; } = new(1, 0, 0, new byte[8]);

    public static TopologyContent Topology { get; } =
        TopologyContent.Initial(new Guid(77, 0, 0, new byte[8]), Shards, 3, Enumerable.Range(1, 5).Select(Node));

    private static string[] Reports => ["/node-1.report", "/node-2.report"];

    public static string FolderOf(int node) => $"/node-{node}";

    public static Guid IdOf(int node) => new(node, 0, 0, new byte[8]);

    public static InterruptedCluster Create()
    {
        var cluster = new InterruptedCluster(new SimulatedFileLayer());
        for (int node = 1; node <= 2; node++) cluster.Fill(node);
        // After a reboot, unsynced data may be missing.
        cluster.Boot = new Guid(2, 0, 0, new byte[8]);
        for (int node = 1; node <= 2; node++) cluster.Command(node).WriteReport(Reports[node - 1]);
        return cluster;
    }

    public InterruptedCluster Fork() => new(Files.Fork()) { Boot = Boot };

    public void Restart(Random random, bool powerLoss)
    {
        Files = powerLoss ? Files.AfterPowerLoss(random) : Files.AfterProcessDeath();
        if (powerLoss) Boot = new Guid(random.Next(), 1, 0, new byte[8]);
    }

    public bool Recover(int node) => Command(node).Run(GivenUp.Split(','), Reports, acceptLoss: true, CancellationToken.None);

    /// <summary>Reruns the command, as an operator would who missed its output.</summary>
    public void Repeat(int node) => Command(node).Run(GivenUp.Split(','), [], acceptLoss: true, CancellationToken.None);

    public void Report(int node) => Command(node).WriteReport("/again.report");

    public BootstrapState State(int node) => new BootstrapFile(Files, FolderOf(node)).Load();

    /// <summary>The shard's state after a start, read from a copy of the node's disk.</summary>
    public ShardLook Look(int node, int shard)
    {
        var copy = new InterruptedCluster(Files.Fork()) { Boot = Boot };
        var environment = copy.Environment();
        var state = NodeStateFile.Open(FolderOf(node), environment, Guid.Empty);
        string folder = Path.Combine(FolderOf(node), ShardFolders.NameOf(shard));
        var promised = state.Find(shard);
        if (!copy.Files.FolderExists(folder)) return new ShardLook(promised, null, 0, 0, 0, "", false, false);
        bool diverged = DivergenceMark.Read(copy.Files, folder) is not null;
        using var store = copy.Open(state, folder, shard, environment, FsyncMode.Always);
        string voters = store.LastConfiguration is not { } record ? ""
            : string.Join(' ',
                ConfigurationCodec.Read(record.Lsn, record.Payload.Span).Voters.Select(
                    static voter => $"{voter.Node:N}/{voter.Incarnation}"));
        var look = new ShardLook(
            promised, store.LastLsn, store.LastTerm.Value, store.CountWithPending(), store.Terms.Count, voters,
            store.Recovery.MayHaveLostAcknowledged, diverged);
        store.Close(static _ => { });
        return look;
    }

    void ILogListener.Flushed(Lsn through)
    {
    }

    void ILogListener.FlushFailed(Exception cause)
    {
    }

    private UnsafeRecovery Command(int node) => new(FolderOf(node), TextWriter.Null, Environment());

    private StorageEnvironment Environment() => new()
    {
        Files = Files,
        Scheduler = new ImmediateScheduler(),
        Time = Time,
        RandomId = static () => unchecked((ulong)Random.Shared.NextInt64(1, long.MaxValue)),
        BootId = Boot,
    };

    private void Fill(int node)
    {
        string folder = FolderOf(node);
        Files.CreateFolder(folder);
        Files.SyncFolder("/");
        var environment = Environment();
        var state = NodeStateFile.Open(folder, environment, IdOf(node));
        state.SaveClusterId(Topology.ClusterId, static _ => { });
        new BootstrapFile(Files, folder).Save(BootstrapState.Empty with { Committed = Topology });
        // The doubtful one last: the machine stops with it.
        foreach (int shard in Enumerable.Range(ShardId.Meta, Shards + 1).OrderBy(static shard => shard == Doubtful))
        {
            bool learns = node == 2 && shard == Learned;
            if (!learns && !Topology.BirthOf(shard).Contains(IdOf(node))) continue;
            string path = Path.Combine(folder, ShardFolders.NameOf(shard));
            state.Save(shard, new ShardReplicaState(new Term(2), IdOf(node), learns ? 2 : 1), static _ => { });
            bool doubtful = node == 2 && shard == Doubtful;
            using var store = Open(state, path, shard, environment, doubtful ? FsyncMode.Os : FsyncMode.Always);
            store.AppendNoOp(new Term(1), 1_000);
            for (int i = 1; i < Records; i++)
                store.AppendPut(
                    new Term(i < Records / 2 ? 1 : 2), 1_000 + i, session: default, Encoding.ASCII.GetBytes($"key{i}"), "value"u8);
            if (learns) AddLearner(store, IdOf(node));
            store.AdvanceCommit(new Lsn(Records - 3));
            store.RequestFlush();
            if (!doubtful) store.Close(static _ => { });
            if (node == 1 && shard == Diverged) new DivergenceMark(new Lsn(5), 1, 2, IdOf(4)).Write(Files, path);
            if (doubtful) Files = Files.AfterProcessDeath();
        }
    }

    private static void AddLearner(ShardStore store, Guid node)
    {
        var configuration = new Configuration(
            Lsn.None, [.. Topology.BirthOf(Learned).Select(static voter => new Member(voter, 1))], [new Member(node, 2)]);
        var payload = new byte[ConfigurationCodec.Size(configuration)];
        ConfigurationCodec.Write(configuration, payload);
        store.AppendConfiguration(new Term(2), 2_000, payload);
    }

    private ShardStore Open(NodeStateFile state, string folder, int shard, StorageEnvironment environment, FsyncMode fsync) =>
        ShardStore.Open(new ShardStoreOptions
    {
        Log = new ShardLogOptions
        {
            Folder = folder,
            Shard = shard,
            ClusterId = Topology.ClusterId,
            Environment = environment,
            Listener = this,
            NodeState = state,
            Fsync = fsync
        },
        Merge = new MergeOptions { Enabled = false },
    });

    /// <summary>Port 0 is never probed.</summary>
    private static NodeEntry Node(int number) =>
        new(IdOf(number), $"node-{number}", "akka.tcp://cluster@127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "");
}

/// <param name="Promised">The term, vote and incarnation.</param>
/// <param name="Last">The last LSN; null without a folder.</param>
/// <param name="LastTerm">The term of the last record.</param>
/// <param name="Keys">The key count, including pending keys.</param>
/// <param name="Terms">The number of terms with records.</param>
/// <param name="Voters">The voters of the last configuration record, or empty.</param>
/// <param name="MayLack">It may lack acknowledged records.</param>
/// <param name="Diverged">It is marked as diverged.</param>
internal sealed record ShardLook(
    ShardReplicaState? Promised, Lsn? Last, long LastTerm, long Keys, int Terms, string Voters, bool MayLack, bool Diverged);
