using Cluster.Storage.Store;

namespace Cluster.Storage.Log;

/// <summary>Receives log events on a writer thread. Implementations should only forward them.</summary>
internal interface ILogListener
{
    /// <summary>Everything up to this LSN may be acknowledged. Monotonic between truncations; one call may cover many records.</summary>
    void Flushed(Lsn through);

    /// <summary>The shard is poisoned: nothing more becomes durable until it is reopened. Called once.</summary>
    void FlushFailed(Exception cause);

    /// <summary>The disk is full: records wait in memory and are retried. Called once per episode.</summary>
    void FlushStalled(Exception cause)
    {
    }

    /// <summary>
    /// The owner should soon call <see cref="ShardStore.ReclaimMemory"/> until it returns false. May be raised at any time, repeatedly.
    /// </summary>
    void WorkForOwner()
    {
    }

    /// <summary>Writing has resumed after a stall.</summary>
    void FlushResumed()
    {
    }
}
