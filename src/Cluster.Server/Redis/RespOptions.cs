using Cluster.Replication;
using Cluster.Server.Http.Documents;
using Cluster.Server.Settings;
using Cluster.Shards.Contracts;

namespace Cluster.Server.Redis;

/// <summary>What a node tells its Redis port when it starts. No command changes it.</summary>
internal sealed class RespOptions
{
    public string Version { get; init; } = Release.Version;

    public Routing Routing { get; init; } = Routing.Forward;

    /// <summary>The node's own setting. <see cref="RespServices.Identity"/> is the one in force.</summary>
    public Identity Identity { get; init; }

    /// <summary>The commit policy of new connections.</summary>
    public WritePolicy DefaultPolicy { get; init; } = WritePolicy.Quorum;

    /// <summary>The staleness limit of new connections. Zero means no limit.</summary>
    public TimeSpan MaxStaleness { get; init; }

    /// <summary>cluster.resp.readonly</summary>
    public bool ReadOnly { get; init; }

    /// <summary>The key scope of new connections.</summary>
    public KeyScope KeyScope { get; set; }

    public TimeSpan WriteTimeout { get; init; } = new ShardSettings().WriteTimeout;

    /// <summary>How seldom a batch with writes is traced; 0: never.</summary>
    public int TraceOneIn { get; init; }

    /// <summary>As <see cref="Environment.TickCount64"/>. Null at a node's first start.</summary>
    public long? RestartedAt { get; set; }

    /// <summary>Where clients connect. A port that the system chooses is known only once the node listens.</summary>
    public Func<(string Host, int Port)> Listener { get; init; } = static () => ("", 0);

    /// <summary>Returns null until the node listens.</summary>
    public Func<PortsDocument?> Ports { get; init; } = static () => null;
}
