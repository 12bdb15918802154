using ClusterConnections;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// Keeps a connection's commands in order when some were deferred. A shard defers everything after a deferred command, but a new leader
/// does not know of it. A read that has passed a deferred command is repeated. A write that has passed one makes it a definite refusal.
/// </summary>
internal sealed class DeferralOrder
{
    private readonly Dictionary<(int Shard, bool ReadOnly), List<CommandBatch>> _deferred = [];

    /// <summary>Called for all completed batches that are not yet written, in the order of their submission.</summary>
    public void Visit(CommandBatch batch)
    {
        if (batch.IsAdministrative) return;
        var key = (batch.Shard, batch.ReadOnly);
        if (!_deferred.TryGetValue(key, out var earlier)) _deferred[key] = earlier = [];
        if (earlier.Count > 0 && MayHaveWritten(batch))
        {
            foreach (var passed in earlier) passed.Deferral.Refuse("TRYAGAIN the shard's leader changed before the command took effect"u8);
            earlier.Clear();
        }

        if (earlier.Count > 0) batch.Deferral.Begin(0);
        if (batch.Replies.HasDeferred) earlier.Add(batch);
    }

    private static bool MayHaveWritten(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count && !batch.Replies.IsDeferred(i); i++)
        {
            bool isRefused = batch.ReplyTo(i).Kind == ReplyKind.Error && RedisError.CodeOf(batch.ReplyBytes(i)) == RedisCode.TryAgain;
            if (batch[i].IsWrite && !isRefused) return true;
        }

        return batch.Attempt.IsExplicit;
    }
}
