using Akka.Actor;

namespace Cluster.Actors.Slots;

/// <summary>Asks the slot manager of this node, whichever ActorSystem it is in. Any thread.</summary>
public sealed class SlotManagerClient(NodeContext node)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Returns null if the manager does not reply.</summary>
    public Task<SlotSettings?> GetAsync() => AskAsync(GetSlotSettings.Instance);

    /// <summary>Returns null if the outcome is unknown. Safe to retry.</summary>
    public Task<SlotSettings?> SetAsync(SetSlotLimits limits) => AskAsync(limits);

    private async Task<SlotSettings?> AskAsync(object request)
    {
        if (node.SlotWatcher is not { } watcher) return null;
        try
        {
            return await watcher.Ask(request, Patience).ConfigureAwait(false) as SlotSettings;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
