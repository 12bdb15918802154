using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>
/// A client connection to one process. Its batches are always made for a shard of the first topology, so after a move each one is
/// rerouted. Like the product's connection, it first waits for all that are in flight, and then resubmits the deferred ones in order.
/// </summary>
internal sealed class Connection(SimulatedWorld world, NodeProcess process) : IBatchOwner
{
    private bool _isResubmitting;

    public long Id { get; } = world.NextId();

    public NodeProcess Process => process;

    public ConnectionSession Session { get; } = new() { Random = world.Clients.SessionRandom };

    /// <summary>Replies reach the client in this order.</summary>
    public Queue<ClientBatch> Pipeline { get; } = new();

    public int Chain { get; private set; } = 1;

    /// <summary>A batch has come back with deferred commands, and they are not all answered yet.</summary>
    public bool HasDeferred => Pipeline.Any(static batch => batch.IsComplete && batch.Batch.Replies.HasDeferred);

    /// <summary>Returns the replies that are next, and resubmits what is deferred.</summary>
    public void Advance()
    {
        while (!_isResubmitting && Pipeline.TryPeek(out var first) && first.IsComplete)
        {
            if (!first.Batch.Replies.HasDeferred)
            {
                Pipeline.Dequeue().Return();
                continue;
            }

            if (!Pipeline.All(static batch => batch.IsComplete))
                return;
            var order = new DeferralOrder();
            foreach (var batch in Pipeline.Where(static batch => batch.IsComplete))
                order.Visit(batch.Batch);

            if (first.Batch.Replies.HasDeferred)
                Resubmit(first);
        }
    }

    /// <summary>Gets the replies to resubmitted commands.</summary>
    public void Completed(CommandBatch batch)
    {
        var first = Pipeline.Peek().Batch;
        for (int i = 0; i < batch.Count; i++)
            first.Replies.CopyReply(first.Count - batch.Count + i, batch, i);
        batch.Release();
        Chain = 1 + Chain % 100;
        world.Loop.After(first.Replies.HasDeferred ? 20_000 : 5, () =>
        {
            _isResubmitting = false;
            if (process.IsAlive)
                Advance();
        });
    }

    private void Resubmit(ClientBatch first)
    {
        var rest = first.Batch.Deferral.Copy();
        (rest.Owner, rest.Allowance, _isResubmitting) = (this, ReplyAllowance.Of(Chain = 1 + Chain % 100, ReplyAllowance.BytesMax), true);
        world.Coverage.BatchesResubmitted++;
        if (!process.Router.Resubmit(first.Shard, rest))
            rest.Reject(ShardQueue.FullError);
    }
}
