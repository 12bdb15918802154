using Cluster.Server.Settings;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>Tries new values of some settings by their real use, on one node. It changes nothing that the node runs with.</summary>
internal interface ISettingTrial
{
    bool Concerns(string key);

    /// <summary>Says why this node would not work with the change, or returns null.</summary>
    Task<string?> RefusalAsync(SettingChange change, CancellationToken cancellation);
}

/// <summary>A change of the cluster's settings, as one node would take it.</summary>
/// <param name="Id">The same on all nodes that try this change.</param>
/// <param name="Before">What the node would run with after a restart.</param>
/// <param name="Next">The same with the change.</param>
/// <param name="IsAskedNode">This node has got the command. The others try the change after it.</param>
internal sealed record SettingChange(Guid Id, LoadedSettings Before, LoadedSettings Next, bool IsAskedNode)
{
    /// <summary>What a trial leaves open. On the asked node it is disposed once all nodes have tried the change.</summary>
    public List<IAsyncDisposable> Held { get; } = [];
}
