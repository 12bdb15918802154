using Cluster.Archive.Restore;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Server.Logging;
using Cluster.Server.Settings;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Files;
using Cluster.Storage.Integrity.Scrubbing;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Resources;

/// <summary>
/// The data folder's lock, the node state file and the writer threads. They outlive every ActorSystem: a downed node closes no files.
/// </summary>
internal sealed class NodeStorage : IDisposable
{
    private readonly DataFolderLock _lock;
    private readonly WriterPool _writers;

    /// <summary>
    /// Votes have a dedicated thread. An election needs two syncs in sequence, and neither should queue behind a lane's log syncs.
    /// </summary>
    private readonly WriterPool _votes;

    private NodeStorage(
        string folder, DataFolderLock @lock, WriterPool writers, WriterPool votes, StorageEnvironment environment, NodeStateFile state)
    {
        Folder = folder;
        _lock = @lock;
        _writers = writers;
        _votes = votes;
        Environment = environment;
        State = state;
        SharedWal = new SharedWal(environment, folder, state, shard => Path.Combine(folder, ShardFolders.NameOf(shard)));
        LostWrites = new LostWritesMark(environment.Files, folder);
        Bootstrap = new BootstrapFile(environment.Files, folder) { Writing = write => environment.WithReserve(forState: true, write) };
        environment.Scrub?.Include(Path.Combine(folder, BootstrapFile.FileName), Bootstrap.RewriteIfDamaged);
    }

    public string Folder { get; }

    public StorageEnvironment Environment { get; }

    public NodeStateFile State { get; }

    public SharedWal SharedWal { get; }

    public BootstrapFile Bootstrap { get; }

    public LostWritesMark LostWrites { get; }

    /// <summary>As planned before the topology was known.</summary>
    public required ThreadPlan Threads { get; init; }

    /// <summary>Blocks on the disk.</summary>
    public static NodeStorage Open(ClusterSettings settings, ILoggerFactory logs)
    {
        var folderLock = DataFolderLock.Acquire(settings.DataDir);
        var threads = settings.Threads.PlanFor(ExpectedShards(settings));
        var writers = new WriterPool(threads.Sync) { BackgroundThreads = threads.Merge, HousekeepingThreads = threads.Hints };
        var votes = new WriterPool(threads: 1);
        try
        {
            RefuseUnfinishedRestore(settings.DataDir);
            CheckIdentity(settings.DataDir);
            var environment = StorageEnvironment.ForProcess(writers, new StorageLog(logs.CreateLogger("storage"), TimeProvider.System));
            var limits = new SpaceLimits
            {
                LowBytes = settings.FreeBytesLow,
                HighBytes = settings.FreeBytesHigh,
                ReserveBytes = settings.ReserveBytes
            };
            environment = environment with
            {
                Space = SpaceGuard.Open(settings.DataDir, limits, environment),
                Files = new BoundedFileLayer(
                    environment.Files, ConnectionCapacity.FilesOf(settings.Shards, CurrentPlatform.DescriptorsMax)),
                Scrub = settings.ScrubBytesPerSecond > 0
                    ? new Scrub(environment.Time, settings.ScrubBytesPerSecond, settings.ScrubInterval)
                    : null,
            };
            PersistenceFolder.SetAsideIfDamaged(CurrentPlatform.Files, settings.DataDir, logs.CreateLogger("slots"));
            var state = NodeStateFile.Open(settings.DataDir, environment with { Scheduler = votes }, Guid.NewGuid());
            return new NodeStorage(settings.DataDir, folderLock, writers, votes, environment, state) { Threads = threads };
        }
        catch
        {
            votes.Dispose();
            writers.Dispose();
            folderLock.Dispose();
            throw;
        }
    }

    /// <summary>The writers start before the topology is known. A node that joins may find any number of shards.</summary>
    private static int ExpectedShards(ClusterSettings settings) =>
        settings.NamesShards ? settings.Shards
        : settings.BootstrapExpect == 0 ? ThreadPlan.ShardsMax
        : Math.Max(settings.Shards, ShardFolders.In(settings.DataDir).Count - 1);

    /// <summary>With a new id the node would not be a member of its own shards and would have forgotten its votes.</summary>
    private static void CheckIdentity(string folder)
    {
        if (CurrentPlatform.Files.FileExists(Path.Combine(folder, NodeStateFile.FileName)) || ShardFolders.In(folder).Count == 0) return;
        throw new NodeRefusedException(
            $"{folder} holds shards, but its {NodeStateFile.FileName} is missing: "
            + "restore it, or move the folder away and start with an empty one, as a new node");
    }

    /// <summary>The shards of a partly restored folder end at arbitrary positions.</summary>
    internal static void RefuseUnfinishedRestore(string folder)
    {
        try
        {
            RestoreMark.CheckWhole(CurrentPlatform.Files, folder);
        }
        catch (UnfinishedRestoreException e)
        {
            throw new NodeRefusedException(e.Message);
        }
    }

    /// <summary>Assigns the folder to the cluster and blocks until that is durable.</summary>
    /// <exception cref="NodeRefusedException">The folder belongs to another cluster.</exception>
    public void BelongTo(Guid cluster)
    {
        if (State.ClusterId == cluster) return;
        if (State.ClusterId is { } other)
            throw new NodeRefusedException(
                $"the data folder {Folder} belongs to cluster {other}, not to {cluster}: check seed-nodes and data-dir");
        var saved = new TaskCompletionSource();
        State.SaveClusterId(cluster, error =>
        {
            if (error is null) saved.SetResult();
            else saved.SetException(error);
        });
        saved.Task.GetAwaiter().GetResult();
    }

    /// <summary>Call after the shards are closed.</summary>
    public void Dispose()
    {
        Environment.Space?.Dispose();
        _votes.Dispose();
        _writers.Dispose();
        SharedWal.Dispose();
        _lock.Dispose();
    }
}
