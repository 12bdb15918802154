using Cluster.Platform.Files;
using Cluster.Platform.Threading;
using Cluster.Simulation.World;
using Cluster.Storage;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using Cluster.TestSupport.Storage;

namespace Cluster.Simulation.Nodes;

/// <summary>A node's files, and the speed and faults of the disk that holds them.</summary>
internal sealed class SimulatedDisk : ICrashPoints
{
    public const string Folder = "/node";

    private const long SyncMicros = 300;

    private readonly SimulatedWorld _world;
    private readonly SimulationRandom _random;
    private readonly HashSet<string> _interruptedSyncs = [];
    private SimulatedFileLayer? _afterCrash;
    private int _boots = 1;
    private bool _isWorking;
    private long? _capacity;

    public SimulatedDisk(SimulatedWorld world, SimulationRandom random, Guid node)
    {
        (_world, _random) = (world, random);
        Files.CreateFolder(Folder);
        Files.SyncFolder("/");
        NodeStateFile.Create(Offline(), Folder, node, SimulatedWorld.FirstLineage.ClusterId, new Dictionary<int, ShardReplicaState>());
    }

    public static SpaceLimits Limits { get; } = new() { LowBytes = 96 << 10, HighBytes = 128 << 10, ReserveBytes = 128 << 10 };

    public SimulatedFileLayer Files { get; private set; } = new();

    /// <summary>Changes with each power loss.</summary>
    public Guid BootId => new(_boots, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    /// <summary>Multiplies the time of a sync. 1 for a healthy disk.</summary>
    public int Slowness { get; set; } = 1;

    /// <summary>For a script: each round of a lane's syncs takes exactly this long.</summary>
    public long? FixedSyncMicros { get; set; }

    public long HangsUntil { get; set; }

    public bool FailsNextSync { get; set; }

    /// <summary>The process crashes at that file operation from now. 0: never.</summary>
    public int OperationsUntilCrash { get; set; }

    /// <summary>The power fails when the shared WAL next reaches this step.</summary>
    public string? PowerFailsAt { get; set; }

    /// <summary>For a script: whether a crash loses everything that is not synced, or nothing. Null: drawn for each crash.</summary>
    public bool? LosesPower { get; set; }

    /// <summary>For a script: sees each file operation first, and may set a fault for it.</summary>
    public Action<FileOperation>? BeforeOperation { get; set; }

    /// <summary>For a script: gets the syncs that follow a lane's writes, and runs them when it chooses.</summary>
    public Action<SimulationEvent>? HoldsSyncs { get; set; }

    /// <summary>Gets the next command that would run beside its shard, so that a script runs it.</summary>
    public Action<IBlockingWork>? HoldsNextReadBeside { get; set; }

    /// <summary>The files are frozen as the crash left them. The running call finishes on a copy that is discarded.</summary>
    public bool HasCrashed => _afterCrash is not null;

    public static string FolderOf(ShardGroup shard) => FolderOf(shard.Id);

    public static string FolderOf(int shard) => $"{Folder}/shard-{ShardId.TextOf(shard)}";

    public long NextAccessMicros() =>
        50 + Math.Min(_random.Around(SyncMicros * Slowness), 4_000_000) + Math.Max(0, HangsUntil - _world.Loop.Now);

    public void ScheduleSyncs(SimulationEvent syncs)
    {
        if (HoldsSyncs is { } hold)
            hold(syncs);
        else
            _world.Loop.After(FixedSyncMicros ?? NextAccessMicros(), syncs);
    }

    public StorageEnvironment Environment(IStorageScheduler scheduler, TimeProvider time) =>
        new() { Files = Files, Scheduler = scheduler, Time = time, RandomId = _random.Next, BootId = BootId, CrashPoints = this };

    /// <summary>For tools that run while the node is down.</summary>
    public StorageEnvironment Offline() => Environment(new ImmediateScheduler(), new NodeClock(_world.Loop, _random));

    /// <summary>Another program takes all but these bytes, or with null gives its space back. Deleted files make room.</summary>
    public void LeaveFree(long? bytes) => _capacity = Files.UsedBytes + bytes;

    public SpaceGuard OpenGuard(StorageEnvironment environment)
    {
        Files.FreeSpace = FreeBytes();
        var guard = SpaceGuard.Open(Folder, Limits, environment);
        Files.FreeSpace = long.MaxValue;
        return guard;
    }

    /// <summary>Faults strike only in here, so the checks can read the files undisturbed.</summary>
    public void WithFaults<T>(T state, Action<T> work)
    {
        Files.Fault = FailsNextSync || OperationsUntilCrash > 0 || BeforeOperation is not null ? Inject : null;
        (Files.FreeSpace, _isWorking) = (FreeBytes(), true);
        work(state);
        (Files.Fault, Files.FreeSpace, _isWorking) = (null, long.MaxValue, false);
    }

    public void Reached(string name)
    {
        if (name != PowerFailsAt || !_isWorking || HasCrashed)
            return;
        _world.Trace($"the power fails at {name}");
        _world.Coverage.CountPowerLossAt(name);
        (_afterCrash, PowerFailsAt) = (LosePower(), null);
    }

    public void Crash()
    {
        Files = _afterCrash ?? (LosesPower ?? _random.Chance(0.5) ? LosePower() : Files.AfterProcessDeath());
        _afterCrash = null;
    }

    public void Heal() =>
        (Slowness, FixedSyncMicros, HangsUntil, FailsNextSync, OperationsUntilCrash, PowerFailsAt, BeforeOperation, _capacity) =
            (1, null, 0, false, 0, null, null, null);

    /// <summary>A copy in which the kernel has written back the shard's files that a process was about to sync when it died.</summary>
    public SimulatedFileLayer AfterWriteBack(ShardGroup shard)
    {
        var files = Files.Fork();
        foreach (string path in _interruptedSyncs.Intersect(files.ListFiles(FolderOf(shard)).Select(name => $"{FolderOf(shard)}/{name}")))
        {
            using var file = files.Open(path, FileOpening.Write);
            file.Sync();
        }

        return files;
    }

    /// <summary>A sync that was interrupted before a file was damaged does not stand for the sync of its repair.</summary>
    public void ForgetInterruptedSync(string path) => _interruptedSyncs.Remove(path);

    private long FreeBytes() => _capacity is { } bytes ? Math.Max(0, bytes - Files.UsedBytes) : long.MaxValue;

    private SimulatedFileLayer LosePower()
    {
        _boots++;
        _interruptedSyncs.Clear();
        return Files.AfterPowerLoss(LosesPower == true ? new KeepsNothing() : new Random((int)_random.Next()));
    }

    private StorageFailedException? Inject(FileOperation operation)
    {
        BeforeOperation?.Invoke(operation);
        if (operation.Name != "read" && OperationsUntilCrash > 0 && --OperationsUntilCrash == 0 && !HasCrashed)
        {
            _world.Trace($"crash before {operation.Name} {operation.Path}");
            if (operation.Name == "sync")
                _interruptedSyncs.Add(operation.Path);
            _afterCrash = LosesPower ?? _random.Chance(0.5) ? LosePower() : Files.Fork();
        }

        if (!FailsNextSync || operation.Name != "sync")
            return null;
        FailsNextSync = false;
        _world.Coverage.SyncFailures++;
        _world.Trace($"sync of {operation.Path} fails");
        return new StorageFailedException(StorageFailure.Io, operation.Name, operation.Path, 5);
    }
}
