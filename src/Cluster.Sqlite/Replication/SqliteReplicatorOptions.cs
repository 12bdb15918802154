using System.Runtime.CompilerServices;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Sqlite;

/// <summary>The settings of a <see cref="SqliteReplicator"/>. The defaults are Litestream's.</summary>
public sealed record SqliteReplicatorOptions
{
    internal const int LevelsMax = LtxFileInfo.SnapshotLevel - 1;

    /// <summary>The limit of the settings that go into a timer.</summary>
    internal static readonly TimeSpan TimerMax = TimeSpan.FromDays(24);

    /// <summary>Holds the position and the files that wait for upload. Null: ".NAME-replicate" next to the database.</summary>
    public string? MetaPath { get; init; }

    /// <summary>
    /// How often commits are captured. The commits of one capture share a transaction id and a file.
    /// Unless this is set, a longer <see cref="SyncInterval"/> gets one capture, and one more for every <see cref="CheckpointPages"/>.
    /// </summary>
    public TimeSpan MonitorInterval { get => GivenMonitorInterval ?? TimeSpan.FromSeconds(1); init => GivenMonitorInterval = value; }

    /// <summary>How often captured files are uploaded.</summary>
    public TimeSpan SyncInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long the replicator waits for a lock on the database.</summary>
    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A WAL with this many pages is checkpointed.</summary>
    public int CheckpointPages { get; init; } = 1000;

    /// <summary>A smaller WAL is checkpointed at this interval. Zero: never.</summary>
    public TimeSpan CheckpointInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A WAL file with this many pages is truncated, which may block writers for the busy timeout. Zero: never.</summary>
    public int TruncatePages { get; init; } = 121_359;

    /// <summary>The compaction intervals of level 1, level 2 and so on.</summary>
    public IReadOnlyList<TimeSpan> Levels { get; init; } = [TimeSpan.FromSeconds(30), TimeSpan.FromMinutes(5), TimeSpan.FromHours(1)];

    /// <summary>How often a snapshot is written, if the database has changed.</summary>
    public TimeSpan SnapshotInterval { get; init; } = TimeSpan.FromHours(24);

    /// <summary>How far back a restore can reach.</summary>
    public TimeSpan SnapshotRetention { get; init; } = TimeSpan.FromHours(24);

    /// <summary>How long every single transaction id stays restorable. Zero: as long as its snapshot.</summary>
    public TimeSpan Level0Retention { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How often <see cref="Level0Retention"/> is enforced.</summary>
    public TimeSpan Level0RetentionCheckInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>False: nothing is deleted from the replica.</summary>
    public bool RetentionEnabled { get; init; } = true;

    /// <summary>How often the replica's levels are checked for gaps and overlaps. Zero: never.</summary>
    public TimeSpan ValidationInterval { get; init; }

    /// <summary>Also validates after each compaction.</summary>
    public bool VerifyCompaction { get; init; }

    /// <summary>Above zero: writes to the replica only under a lease of this duration. The store must have conditional writes.</summary>
    public TimeSpan LeaseDuration { get; init; }

    /// <summary>Has no effect: a database that is missing at the start is always restored, unless the replica is empty.</summary>
    public bool RestoreIfMissing { get; init; }

    /// <summary>
    /// Makes the database the replica's latest state although it does not descend from it, if the replica ends at this transaction.
    /// So it works once. <see cref="ReplicaHistoryException"/> names the transaction, which stays restorable for the retention.
    /// </summary>
    public TxId? Supersede { get; init; }

    /// <summary>
    /// If another replicator has the database, as in a deploy without downtime, this one starts all the same and takes over when that ends.
    /// Until then <see cref="SqliteReplicator.SyncAsync(CancellationToken)"/> waits for the other's upload, and throws after 5 s.
    /// </summary>
    public bool StandByIfInUse { get; init; }

    /// <summary>
    /// Syncs, checkpoints, compaction, snapshots and retention run only when they are called. A lease is still renewed in the background,
    /// and a stop still makes a final sync.
    /// </summary>
    public bool IsManual { get; init; }

    /// <summary>How long the final sync may take. Zero: one attempt, without a limit.</summary>
    public TimeSpan ShutdownSyncTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The pause between attempts of the final sync.</summary>
    public TimeSpan ShutdownSyncInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Gets failures, full copies and snapshots.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    internal TimeSpan? GivenMonitorInterval { get; init; }

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Shared by many replicators, it bounds the memory of their compactions, which are all due at the same moment.</summary>
    internal SemaphoreSlim? MaintenanceSlots { get; init; }

    internal string MetaPathOf(string database) =>
        Path.GetFullPath(MetaPath ?? Path.Join(Path.GetDirectoryName(database), $".{Path.GetFileName(database)}-replicate"));

    internal void Validate()
    {
        var millisecond = TimeSpan.FromMilliseconds(1);
        var centuries = TimeSpan.FromDays(300 * 365);
        Check(MonitorInterval, millisecond, TimerMax);
        Check(SyncInterval, millisecond, TimerMax);
        Check(ShutdownSyncInterval, millisecond, TimerMax);
        Check(BusyTimeout, TimeSpan.Zero, TimerMax);
        Check(ShutdownSyncTimeout, TimeSpan.Zero, TimerMax);
        if (LeaseDuration != TimeSpan.Zero) Check(LeaseDuration, TimeSpan.FromSeconds(1), TimerMax);
        Check(SnapshotInterval, millisecond, centuries);
        Check(SnapshotRetention, millisecond, centuries);
        Check(Level0RetentionCheckInterval, millisecond, centuries);
        Check(Level0Retention, TimeSpan.Zero, centuries);
        Check(CheckpointInterval, TimeSpan.Zero, centuries);
        Check(ValidationInterval, TimeSpan.Zero, centuries);
        foreach (var interval in Levels) Check(interval, millisecond, centuries, nameof(Levels));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Levels.Count, LevelsMax);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(CheckpointPages);
        ArgumentOutOfRangeException.ThrowIfNegative(TruncatePages);
    }

    private static void Check(TimeSpan value, TimeSpan min, TimeSpan max, [CallerArgumentExpression(nameof(value))] string name = "")
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, min, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, max, name);
    }
}
