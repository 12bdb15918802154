using System.Globalization;
using Cluster.Server.Settings;
using Cluster.Server.Start;

namespace Cluster.Hosting;

/// <summary>
/// The settings of an embedded node. The properties override <see cref="ConfigFiles"/>, and <see cref="Settings"/> overrides both.
/// </summary>
public sealed class ClusterOptions
{
    /// <summary>Has no effect, because there is only one set of defaults.</summary>
    public string? Defaults { get; set; }

    /// <summary>Unique in the cluster. The default is "node-1".</summary>
    public string? NodeName { get; set; }

    /// <summary>The folder of this node's data. The default is "data" in the working directory.</summary>
    public string? DataDirectory { get; set; }

    /// <summary>The port for Redis clients. The default is 7379; 0 takes a free one.</summary>
    public int? Port { get; set; }

    /// <summary>The port for health, metrics and administration. The default is 8379; 0 takes a free one.</summary>
    public int? HttpPort { get; set; }

    /// <summary>The port for other nodes. The default is 4053; 0 takes a free one.</summary>
    public int? RemotingPort { get; set; }

    /// <summary>Nodes to contact first, as "akka.tcp://cluster@HOST:PORT". Without any the node forms a cluster of its own.</summary>
    public IList<string> SeedNodes { get; } = [];

    /// <summary>How many nodes form a new cluster together. By default a node with seed nodes only joins.</summary>
    public int? BootstrapExpect { get; set; }

    /// <summary>
    /// Acts like one Redis, as `--standalone` does. A new cluster does so anyway, but one that stores no settings has it only from here.
    /// </summary>
    public bool Standalone { get; set; }

    /// <summary>HOCON files. Later ones override earlier ones.</summary>
    public IList<string> ConfigFiles { get; } = [];

    /// <summary>Any key of reference.conf, with its value as -D takes it on the command line.</summary>
    public IDictionary<string, string> Settings { get; } = new Dictionary<string, string>();

    /// <summary>Whether the start waits for <see cref="ClusterNode.WaitUntilReadyAsync"/>. The default is true.</summary>
    public bool WaitUntilReady { get; set; } = true;

    /// <summary>
    /// Whether the node leaves the cluster for good when its host stops, provided that <see cref="MinimumNodes"/> remain.
    /// The host's ShutdownTimeout must allow for copying its replicas.
    /// </summary>
    public bool LeaveOnShutdown { get; set; }

    /// <summary>With no more nodes than this, a stop is taken for a restart. The default is the cluster's number of replicas.</summary>
    public int? MinimumNodes { get; set; }

    /// <summary>Whether the health check fails after a start until all shards have had all their replicas, to pace a deployment.</summary>
    public bool HealthAwaitsReplicas { get; set; }

    /// <summary>A service that the Akka.Discovery of the host's ActorSystem resolves to seed nodes.</summary>
    public string? DiscoveryService { get; set; }

    /// <summary>The name or number of their remoting port. The default is the discovered one, or else that of this node.</summary>
    public string? DiscoveryPort { get; set; }

    /// <inheritdoc cref="StartRequest.RefusalToFoundAlone"/>
    internal string? RefusalToFoundAlone { get; set; }

    internal StartRequest Request()
    {
        if (MinimumNodes < 1) throw new SettingsException($"{nameof(MinimumNodes)}: expected at least 1, got {MinimumNodes}");
        if (DiscoveryPort is not null && DiscoveryService is null)
            throw new SettingsException($"{nameof(DiscoveryPort)} needs {nameof(DiscoveryService)}");
        (string Key, string? Value)[] definitions =
        [
            ("cluster.node-name", Text(NodeName)),
            ("cluster.data-dir", Text(DataDirectory)),
            ("cluster.resp.port", Number(Port)),
            ("cluster.http.port", Number(HttpPort)),
            ("akka.remote.dot-netty.tcp.port", Number(RemotingPort)),
            ("cluster.bootstrap-expect", Number(BootstrapExpect)),
            ("cluster.shards", Standalone ? "1" : null),
            ("cluster.identity", Standalone ? "standalone" : null),
            ("akka.cluster.seed-nodes", SeedNodes.Count == 0 ? null : $"[{string.Join(',', SeedNodes.Select(Text))}]"),
            .. Settings.Select(setting => (setting.Key, setting.Value ?? throw new SettingsException($"{setting.Key}: the value is null"))),
            // The process belongs to the application, whatever a file says.
            ("akka.coordinated-shutdown.exit-clr", "off"),
            ("akka.coordinated-shutdown.run-by-clr-shutdown-hook", "off"),
        ];
        var given = definitions.Where(pair => pair.Value is not null).Select(pair => $"{pair.Key}={pair.Value}");
        return new StartRequest([.. ConfigFiles], [.. given], Data: null) { RefusalToFoundAlone = RefusalToFoundAlone };
    }

    private static string? Text(string? text) => text is null ? null : Definition.Quote(text);

    private static string? Number(int? number) => number?.ToString(CultureInfo.InvariantCulture);
}
