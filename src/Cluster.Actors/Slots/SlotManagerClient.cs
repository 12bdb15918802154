using Akka.Actor;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;

namespace Cluster.Actors.Slots;

/// <summary>Asks the slot manager of this node, whichever ActorSystem it is in. Any thread.</summary>
internal sealed class SlotManagerClient(NodeContext node)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Returns null if the manager does not reply.</summary>
    public Task<SlotSettings?> GetAsync() => AskAsync(GetSlotSettings.Instance);

    /// <summary>Commits the limits in the meta shard. Returns an error or null. Safe to retry.</summary>
    public async Task<string?> ShareAsync(SetSlotLimits limits)
    {
        var batch = CommandBatch.Rent();
        AdminRequest.AddTo(batch, limits);
        return (await new SlotClient(node.Shards!.Router).Submit(ShardId.Meta, batch).ConfigureAwait(false)).Error;
    }

    private async Task<SlotSettings?> AskAsync(object request)
    {
        if (node.SlotManager is not { } manager) return null;
        try
        {
            return await manager.Ask(request, Patience).ConfigureAwait(false) as SlotSettings;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
