using Cluster.Actors.Remoting;
using Cluster.Actors.Time;
using Cluster.Node.BucketCluster;
using Cluster.Node.Hosting;
using Cluster.Node.SqliteCluster;
using Cluster.Storage.Log;

namespace Cluster.Node.Http;

/// <summary>Whether the node is ready, and if not, why.</summary>
public sealed class NodeHealth
{
    private volatile string? _notReadyBecause = "starting";

    /// <summary>Null until the shards are known, or if archiving is off.</summary>
    internal RestoreEndpoint? Restore { get; set; }

    /// <summary>Null until the shards are known.</summary>
    internal ShardAvailability? Shards { get; set; }

    /// <summary>Null = ready. The host sets it while the node starts or stops; in between the shards decide.</summary>
    public string? NotReadyBecause { get => _notReadyBecause ?? Shards?.Problem(); set => _notReadyBecause = value; }

    /// <summary>The cluster.tls certificate, or null.</summary>
    internal NodeCertificate? Certificate { get; set; }

    /// <summary>Null until remoting is open, and if it has no TLS.</summary>
    internal RemotingTls? PeerTls { get; set; }

    /// <summary>Null without SQLite databases.</summary>
    internal ClusterDatabases? Sqlite { get; set; }

    /// <summary>Created by the first request for a bucket, or at the start if the node has copies.</summary>
    internal Lazy<ClusterBuckets>? Buckets { get; set; }

    internal SpaceGuard? Space { get; set; }

    internal NodeClocks? Clocks { get; set; }
}
