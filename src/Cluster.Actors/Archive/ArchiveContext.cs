using Akka.Actor;
using Cluster.Archive.Upload;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;

namespace Cluster.Actors.Archive;

/// <summary>An immutable view of this node's archiving.</summary>
/// <param name="Address">The store's address without credentials; null until it has been reached.</param>
/// <param name="IsExcluded">Another process archives under this node's id.</param>
/// <param name="Shards">The shards that this node leads.</param>
/// <param name="Failures">The current failures, one line each.</param>
internal sealed record ArchiveReport(
    string? Address, bool IsExcluded, IReadOnlyList<ShardArchiveStatus> Shards, IReadOnlyList<string> Failures)
{
    public static readonly ArchiveReport None = new(null, false, [], []);

    /// <inheritdoc cref="RestoreWatch.Verdict"/>
    internal Restorability? Check { get; init; }

    /// <summary>The same, but null on a node that leads nothing. The leaders raise the alarms.</summary>
    internal Restorability? Restorable { get; init; }

    /// <summary>The last check has found a problem that may still pass by itself.</summary>
    internal bool IsInDoubt { get; init; }

    /// <summary>It has not been well for longer than a change of leader takes.</summary>
    internal bool IsAiling { get; init; }

    /// <inheritdoc cref="RequestForecast"/>
    internal StoreRequests? MonthlyRequests { get; init; }

    /// <inheritdoc cref="RequestForecast.CheckBytes"/>
    internal long? MonthlyCheckBytes { get; init; }

    /// <summary>Everything that is led here is archived, and nothing fails.</summary>
    public bool IsWell =>
        !IsExcluded && Failures.Count == 0 && Shards.All(static shard => shard is { State: ShardArchiveState.Archiving, Problem: null });
}

/// <summary>The archiving state that outlives an ActorSystem. The host creates and disposes it. Any thread may read it.</summary>
internal sealed class ArchiveContext(NodeArchiver archiver, ArchiveSettings settings) : IAsyncDisposable
{
    /// <summary>How long a graceful stop waits for the last upload.</summary>
    private static readonly TimeSpan LastRoundTimeout = TimeSpan.FromSeconds(5);

    private volatile ArchiveReport _report = ArchiveReport.None;
    private volatile int _snapshotsWanted;
    private bool _hasSuspects;

    public NodeArchiver Archiver => archiver;

    public ArchiveSettings Settings => settings;

    /// <summary>Refreshed every second.</summary>
    public ArchiveReport Report { get => _report; internal set => _report = value; }

    /// <summary>Requests a snapshot of every shard that this node leads. Thread-safe.</summary>
    public void WantSnapshots() => Interlocked.Increment(ref _snapshotsWanted);

    /// <summary>The archiver of the current ActorSystem; null before it starts.</summary>
    internal IActorRef? Scheduler { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="AdvanceArchive"/>
    internal void Advance() => Scheduler?.Tell(new AdvanceArchive(), ActorRefs.NoSender);

    internal ArchiveSaves Saves => LazyInitializer.EnsureInitialized(ref field, () => new ArchiveSaves(this));

    /// <summary>Why the monitor got no ping, or null. That is no failure of archiving.</summary>
    internal string? HeartbeatFailure { get; set; }

    internal CheckHistory Checks => archiver.Checks;

    /// <summary>The oldest verification of the shards that this node leads, in µs since 1970; 0 if one has had none.</summary>
    internal long VerifiedAt => Report.Shards.Min(shard => (long?)Checks.VerifiedAt(shard.Shard)) ?? 0;

    /// <summary>Why the last test restore on this node has failed, or null.</summary>
    internal string? TestRestoreFailure { get; set; }

    internal int SnapshotsWanted => _snapshotsWanted;

    /// <summary>Reports objects as damaged. The next check reads them, and the lease tells the leaders of their shards.</summary>
    internal void Suspect(IEnumerable<string> names)
    {
        Checks.Spoiled.Suspect(names);
        Volatile.Write(ref _hasSuspects, true);
    }

    /// <summary>Whether <see cref="Suspect"/> was called since the last call.</summary>
    internal bool TakeSuspicion() => Interlocked.Exchange(ref _hasSuspects, false);

    /// <summary>
    /// Uploads the last records of shards still led here, then releases the lease. Call after the actors stop and before the stores close.
    /// </summary>
    public async Task FinishAsync()
    {
        using var soon = new CancellationTokenSource(LastRoundTimeout);
        archiver.IsTimeWanted = true;
        try
        {
            while (await archiver.UploadTailsAsync(soon.Token).ConfigureAwait(false))
            {
            }

            await archiver.ReleaseAsync(soon.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is Storage.StorageException or OperationCanceledException)
        {
            // The records remain in the log and are archived after the next start.
        }
    }

    public ValueTask DisposeAsync() => archiver.DisposeAsync();
}
