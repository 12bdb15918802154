using ClusterConnections;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// Keeps a connection's commands in order when some were deferred. A shard defers everything after a deferred command, but a new leader
/// does not know of it, and cannot defer what is applied. A read that has passed a deferred command is repeated. A write that has passed
/// one makes it a definite refusal, unless only reads of other keys were deferred (G18).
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
        if (earlier.Count > 0 && MayHaveWritten(batch)) RefusePassed(earlier, batch);
        else if (earlier.Count > 0) batch.Deferral.Begin(0);
        if (batch.Replies.HasDeferred) earlier.Add(batch);
    }

    /// <summary>The replies of the writer are final. So its reads count too: an earlier read must not show a later value.</summary>
    private static void RefusePassed(List<CommandBatch> earlier, CommandBatch writer)
    {
        var keys = CommandKeys.Own;
        HashSet<uint>? answered = keys.TryFind(writer, 0, FirstDeferred(writer)) ? [.. keys.Hashes] : null;
        foreach (var passed in earlier)
        {
            if (answered is null || !DefersOnlyReadsBeside(passed, answered))
                passed.Deferral.Refuse("TRYAGAIN the shard's leader changed before the command took effect"u8);
        }

        earlier.RemoveAll(static passed => !passed.Replies.HasDeferred);
    }

    private static bool DefersOnlyReadsBeside(CommandBatch batch, HashSet<uint> otherKeys)
    {
        int first = FirstDeferred(batch);
        for (int i = first; i < batch.Count; i++)
            if (batch[i].IsWrite) return false;
        var keys = CommandKeys.Own;
        return keys.TryFind(batch, first, batch.Count) && !otherKeys.Overlaps(keys.Hashes);
    }

    /// <summary>The number of commands if none is deferred.</summary>
    private static int FirstDeferred(CommandBatch batch)
    {
        int first = 0;
        while (first < batch.Count && !batch.Replies.IsDeferred(first)) first++;
        return first;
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
