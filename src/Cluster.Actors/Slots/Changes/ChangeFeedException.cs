namespace Cluster.Actors.Slots.Changes;

/// <summary>The feed cannot continue on this node. The message says what to do.</summary>
public sealed class ChangeFeedException(string message, bool isTransient) : Exception(message)
{
    /// <summary>Whether a retry here or on another node may succeed. If false, the slot is lost or does not exist.</summary>
    public bool IsTransient => isTransient;

    /// <param name="error">The reply to a slot command.</param>
    public static ChangeFeedException Of(string error) => new(error, error.Split(' ')[0] is not ("NOSLOT" or "SLOTLOST" or "ERR"));
}
