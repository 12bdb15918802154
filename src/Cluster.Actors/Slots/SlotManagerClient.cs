using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Slots;

/// <summary>Asks the slot manager of this node, whichever ActorSystem it is in. Any thread.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlotManagerClient(NodeContext node)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>The meta shard holds the limits for all nodes. At a lower feature level they must be set on each node.</summary>
    public bool AreLimitsShared => node.Topology?.Content.Features.Allows(Feature.SharedSlotLimits) == true;

    /// <summary>Returns null if the manager does not reply.</summary>
    public Task<SlotSettings?> GetAsync() => AskAsync(GetSlotSettings.Instance);

    /// <summary>Returns null if the outcome is unknown. Safe to retry.</summary>
    public async Task<SlotSettings?> SetAsync(SetSlotLimits limits) => AreLimitsShared
        ? await ShareAsync(limits).ConfigureAwait(false) is null ? await GetAsync().ConfigureAwait(false) : null
        : await AskAsync(limits).ConfigureAwait(false);

    /// <summary>Commits the limits in the meta shard, if <see cref="AreLimitsShared"/>. Returns an error or null. Safe to retry.</summary>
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
