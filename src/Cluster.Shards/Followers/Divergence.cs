using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage.State;

namespace Cluster.Shards.Followers;

/// <summary>
/// Fences a replica whose log differs from its leader's (R12). This process stops at once. Later processes stop once the mark is
/// durable. A crash in between leaves a replica that finds the divergence again.
/// </summary>
internal sealed class Divergence(ReplicaContext context, LocalShard local)
{
    private string Advice =>
        $"To find the correct copy, stop each node and run {local.Options.Command("verify")}. "
        + $"On the node with the wrong copy, move {local.Options.Folder} away before you start it. It then resyncs";

    public void RestoreMark()
    {
        if (local.Divergence is not { } mark) return;
        Fence();
        context.Logger.Error(null, "this replica differs from the log of {Leader} at LSN {Lsn} and stays fenced. {Advice}",
            mark.Leader, mark.Lsn.Value, Advice);
    }

    public void Found(in Effect effect)
    {
        Fence();
        string what = effect.OwnDigest != effect.LeaderDigest
            ? $"the digest at LSN {effect.Lsn.Value} is {effect.OwnDigest:x16}, the leader's is {effect.LeaderDigest:x16}"
            : $"the leader asks to truncate after LSN {effect.Lsn.Value}, but LSN {context.Store.CommitLsn.Value} is committed here";
        context.Logger.Error(null, "{Cause}: this replica is fenced, even after a restart. {Advice}", what, Advice);
        local.MarkDiverged(new DivergenceMark(effect.Lsn, effect.OwnDigest, effect.LeaderDigest, effect.Leader ?? Guid.Empty));
    }

    public void Marked(Exception? error)
    {
        if (error is null) return;
        context.Logger.Error(error, "cannot write the divergence mark; after a restart this replica runs until it finds the divergence");
    }

    private void Fence()
    {
        context.Leadership.Fence();
        // The flag comes last, so that a reader of the flag also sees the state.
        context.Cell.State = ShardState.Fenced;
        context.Cell.Counters.Diverged();
        context.Cell.IsDiverged = true;
    }
}
