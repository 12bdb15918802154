using Cluster.Actors.Time;
using Cluster.Node.Hosting;
using Cluster.Storage.Log;

namespace Cluster.Node.Http;

/// <summary>Whether the node accepts clients, and if not, what it is doing instead.</summary>
public sealed class NodeHealth
{
    private volatile string? _notReadyBecause = "starting";

    /// <summary>Null until the shards are known, and where nothing is archived.</summary>
    internal RestoreEndpoint? Restore { get; set; }

    /// <summary>Null = ready.</summary>
    public string? NotReadyBecause { get => _notReadyBecause; set => _notReadyBecause = value; }

    /// <summary>Of remoting; null without one of our settings.</summary>
    internal NodeCertificate? Certificate { get; set; }

    internal SpaceGuard? Space { get; set; }

    internal NodeClocks? Clocks { get; set; }
}
