namespace Cluster.Actors.Shards;

// What becomes of accepted batches when leadership ends. They wait in three places, but are judged together and in their order:
// a read must stay after the earlier writes of its connection, and must not be repeated after a later one.
internal sealed partial class ShardReplica
{
    private long _batchesTaken;

    /// <summary>Forwarded batches go back to their senders. Local ones go to the next leader if that is safe, and fail otherwise.</summary>
    private void PassOnUnanswered()
    {
        _forwards.SelfStepsDown();
        // Lanes of which a later batch may be in the log.
        var written = new HashSet<object>();
        foreach (var batch in TakeUnansweredNewestFirst())
        {
            if (WaitingBatches.TryGiveBack(batch)) continue;
            object lane = batch.Owner!.Lane;
            if (batch.MayBeAppended || WaitingBatches.HasAppended(batch)) written.Add(lane);
            // Only a session knows whether a later write was answered while this batch waited for the disk.
            bool isOvertaken = batch.Session is null ? batch.Progress.IsLate : batch.IsOvertaken;
            if (batch.HasStamp || !(isOvertaken || written.Contains(lane) || batch.Owner is ForwardOrigin))
            {
                batch.Rewind(_ledTerm.Value);
                _forwards.EnqueueFirst(batch);
            }
            else
            {
                WaitingBatches.Fail(batch, _shard, _ledTerm, ShardErrors.LeaderChanged);
            }
        }
    }

    private List<CommandBatch> TakeUnansweredNewestFirst()
    {
        var batches = new List<CommandBatch>();
        _waiting.TakeAll(batches);
        _held.TakeAll(batches);
        foreach (var read in _reads.Where(static read => !read.Term.IsNone).ToArray())
        {
            _reads.Remove(read);
            read.Abandon();
            batches.Add(read.Batch);
        }

        batches.Sort(static (left, right) => right.Progress.Order.CompareTo(left.Progress.Order));
        return batches;
    }

    /// <summary>The replica closes while READONLY batches wait for the disk.</summary>
    private void RefuseLocalReads()
    {
        foreach (var read in _reads)
        {
            read.Abandon();
            Refuse(read.Batch, ShardErrors.Stopping);
        }

        _reads.Clear();
    }
}
