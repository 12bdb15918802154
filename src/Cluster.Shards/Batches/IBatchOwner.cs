namespace Cluster.Shards.Batches;

/// <summary>The submitter of a batch, which gets it back on completion.</summary>
internal interface IBatchOwner
{
    /// <summary>
    /// Batches of one lane take effect in submission order. All batches of a connection share a lane, even with different owners.
    /// </summary>
    object Lane => this;

    /// <summary>It waits for a throttled shard before it begins its work, so its batches are not held again.</summary>
    bool IsAdmitted => false;

    /// <summary>
    /// Called once per submitted batch, on any thread, when every command has its reply. Must not block. The owner reads the
    /// replies and then calls <see cref="CommandBatch.Release"/>.
    /// </summary>
    void Completed(CommandBatch batch);
}
