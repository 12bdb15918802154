using Cluster.Platform;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Integrity.Scrubbing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log;

/// <summary>All external dependencies of Storage, so that a test can drive them deterministically on one thread.</summary>
internal sealed record StorageEnvironment
{
    public required IFileLayer Files { get; init; }

    public required IStorageScheduler Scheduler { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>Random segment ids. Called by one shard's owner or writer at a time, but by many shards.</summary>
    public required Func<ulong> RandomId { get; init; }

    /// <summary>Changes with every boot; empty if unknown. Distinguishes a process crash from a loss of the page cache.</summary>
    public required Guid BootId { get; init; }

    public IStorageEvents Events { get; init; } = IStorageEvents.Silent;

    /// <summary>Null in tests and tools: free space is not monitored, and a full disk shows only when a write fails.</summary>
    public SpaceGuard? Space { get; init; }

    /// <summary>Null: damage is found only where something is read.</summary>
    internal Scrub? Scrub { get; init; }

    /// <summary>Null: every value is read from the log's buffer or its file.</summary>
    public CollectionCache? Cache { get; init; }

    /// <summary>Whether recovery may use a second thread for reading and hashing. The result is the same either way.</summary>
    public bool Parallel { get; init; }

    public ICrashPoints CrashPoints { get; init; } = ICrashPoints.None;

    /// <summary>
    /// Runs an essential write. Whenever it runs out of space, releases a step of the reserve and retries, until none is left.
    /// </summary>
    /// <param name="forState">See <see cref="SpaceGuard.TryRelease"/>.</param>
    /// <param name="write">Must be idempotent.</param>
    internal void WithReserve(bool forState, Action write)
    {
        while (true)
        {
            try
            {
                write();
                return;
            }
            catch (StorageFailedException error)
                when (error is { IsTransient: true, Failure: StorageFailure.NoSpace } && Space?.TryRelease(forState) == true)
            {
                // Retry with the freed space.
            }
        }
    }

    /// <summary>The production environment. The caller owns the scheduler.</summary>
    public static StorageEnvironment ForProcess(IStorageScheduler scheduler, IStorageEvents? events = null) => new()
    {
        Files = CurrentPlatform.Files,
        Scheduler = scheduler,
        Time = TimeProvider.System,
        Cache = CollectionCache.OfProcess,
        Parallel = Environment.ProcessorCount > 1,
        RandomId = static () => unchecked((ulong)Random.Shared.NextInt64(long.MinValue, long.MaxValue)),
        BootId = CurrentPlatform.BootId,
        Events = events ?? IStorageEvents.Silent,
        CrashPoints = EnvironmentCrashPoints.FromEnvironment(),
    };
}
