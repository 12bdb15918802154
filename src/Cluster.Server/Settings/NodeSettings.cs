using Cluster.Node.Configuration;

namespace Cluster.Server.Settings;

/// <summary>What a node's files say, what it runs with, and what its cluster stores now. Thread-safe.</summary>
internal sealed class NodeSettings
{
    private volatile StoredSettings _stored;

    /// <param name="stored">What the data folder has. Null until the node is in a cluster.</param>
    /// <exception cref="SettingsException">The cluster's settings do not fit those of the node.</exception>
    public NodeSettings(LoadedSettings own, StoredSettings? stored)
    {
        Own = own;
        InForce = stored?.ApplyTo(own) ?? own;
        _stored = stored ?? StoredSettings.None;
    }

    public LoadedSettings Own { get; }

    /// <summary>As they were at the start.</summary>
    public LoadedSettings InForce { get; }

    public StoredSettings Stored { get => _stored; set => _stored = value; }

    /// <summary>Whether the node would run with the same values in that cluster.</summary>
    /// <exception cref="SettingsException">It could not run there.</exception>
    public bool Fit(StoredSettings stored)
    {
        var there = stored.ApplyTo(Own);
        return SettingScopes.Stored.All(key => there.ValueOf(key) == InForce.ValueOf(key));
    }
}
