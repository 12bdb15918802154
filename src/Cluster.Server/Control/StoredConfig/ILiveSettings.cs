using Cluster.Server.Settings;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>A node's settings with what CONFIG SET has changed since its start. The Redis port has those values.</summary>
internal interface ILiveSettings
{
    /// <summary>Without those changes.</summary>
    NodeSettings Loaded { get; }

    /// <summary>The node has not been in its cluster before this start.</summary>
    bool IsFirstStart { get; }

    /// <summary>What this node acts on, by key.</summary>
    Dictionary<string, string> InForce();

    /// <summary>What it would act on after a restart.</summary>
    Dictionary<string, string> OfCluster();
}
