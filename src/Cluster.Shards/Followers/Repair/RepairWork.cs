using Cluster.Platform.Threading;
using Cluster.Shards.Replica.Opening;

namespace Cluster.Shards.Followers.Repair;

/// <summary>Runs the disk work of repairs, and continues on the shard. The shard is not reopened meanwhile (Reopening.O1).</summary>
internal sealed class RepairWork(IBlockingWorkers workers, LocalShard local, IShardMailbox mailbox, IShardLogger logger)
{
    /// <summary>Returns false if the workers are busy.</summary>
    /// <param name="then">Also runs after a failure, which is logged.</param>
    public bool TryRun(Action work, Action then)
    {
        local.BeginOperation();
        if (workers.TryRun(new Step(local, mailbox, logger, work, then))) return true;
        local.EndOperation();
        return false;
    }

    public sealed class Step(LocalShard local, IShardMailbox mailbox, IShardLogger logger, Action work, Action then)
        : IBlockingWork, IShardEvent
    {
        private Exception? _failure;

        public void Run()
        {
            try
            {
                work();
            }
            catch (Exception e)
            {
                // The input is damaged by definition. Whatever it causes must not end the process.
                _failure = e;
            }

            mailbox.Post(this);
            local.EndOperation();
        }

        public void Finish()
        {
            // A file that a merge has just taken away is no failure.
            if (_failure is not (null or ObjectDisposedException)) logger.Error(_failure, "a step of a repair has failed");
            then();
        }
    }
}
