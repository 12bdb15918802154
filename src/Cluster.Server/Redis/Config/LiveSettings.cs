using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;

namespace Cluster.Server.Redis.Config;

/// <summary>Shows the control plane what CONFIG SET has changed. It only reads. Any thread.</summary>
internal sealed class LiveSettings(RespServices services, NodeSettings settings) : ILiveSettings
{
    public NodeSettings Loaded => settings;

    public bool IsFirstStart => services.Options.RestartedAt is null;

    public Dictionary<string, string> InForce() => SettingValues.InForce(services, settings);

    public Dictionary<string, string> OfCluster() => SettingValues.OfCluster(services, settings);
}
