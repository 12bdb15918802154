using Cluster.Server.Settings;

namespace Cluster.Server.Redis.Config;

/// <summary>A node's settings with what commands have changed since its start. It only reads. Any thread.</summary>
internal sealed class LiveSettings(RespServices services, NodeSettings settings)
{
    /// <summary>Without those changes.</summary>
    public NodeSettings Loaded => settings;

    /// <summary>The node has not been in its cluster before this start.</summary>
    public bool IsFirstStart => services.RestartedAt is null;

    /// <inheritdoc cref="SettingValues.InForce"/>
    public Dictionary<string, string> InForce() => SettingValues.InForce(services, settings);

    /// <inheritdoc cref="SettingValues.OfCluster"/>
    public Dictionary<string, string> OfCluster() => SettingValues.OfCluster(services, settings);
}
