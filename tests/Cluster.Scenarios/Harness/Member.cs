namespace Cluster.Scenarios.Harness;

/// <summary>
/// A cluster member across restarts: its fixed name, ports and folder, and its current process.
/// </summary>
internal sealed class Member : IDisposable
{
    /// <summary>With it, the last release founds a cluster that stores no settings. It is not passed on.</summary>
    public const string OlderDefaults = "cluster.defaults=\"\"";

    /// <summary>It makes the last release found a cluster as this build does.</summary>
    private const string RecommendedDefaults = "cluster.defaults=0.5";

    private readonly string[] _arguments;

    /// <param name="remotingPort">0 picks a free port. Members of a cluster know each other's ports in advance.</param>
    public Member(string name, string folder, int remotingPort, params string[] definitions)
        : this(Host.Loopback, name, folder, remotingPort, definitions)
    {
    }

    /// <param name="respPort">0 picks a free port, as for the other two.</param>
    public Member(Host host, string name, string folder, int remotingPort, string[] definitions, int respPort = 0, int httpPort = 0)
    {
        RespPort = respPort == 0 ? Ports.Take() : respPort;
        HttpPort = httpPort == 0 ? Ports.Take() : httpPort;
        Host = host;
        Name = name;
        Folder = folder;
        RemotingPort = remotingPort == 0 ? Ports.Take() : remotingPort;
        Log = new NodeLog(name);
        string[] defaults = definitions.Contains(OlderDefaults) ? [] : [RecommendedDefaults];
        _arguments =
        [
            "--data", folder, .. Definitions(
            [
                $"cluster.node-name={name}", $"cluster.resp.port={RespPort}", $"cluster.http.port={HttpPort}",
                $"akka.remote.dot-netty.tcp.port={RemotingPort}", .. OfHost(), .. defaults,
                .. definitions.Where(definition => definition != OlderDefaults),
            ]),
        ];
    }

    public Host Host { get; }

    public string Name { get; }

    public string Folder { get; }

    public int RespPort { get; }

    public int HttpPort { get; }

    public int RemotingPort { get; }

    public NodeLog Log { get; }

    public NodeProcess? Process { get; private set; }

    /// <summary>The build to use for the next start; null selects the one next to the tests.</summary>
    public string? Program { get; set; }

    /// <summary>Overrides the build's feature levels at the next start, for example 1-1; null keeps them.</summary>
    public string? Levels { get; set; }

    /// <summary>For this node alone, from its next start on. What the cluster stores overrides them.</summary>
    public List<string> OwnDefinitions { get; } = [];

    /// <summary>Added to the environment of its next process.</summary>
    public Dictionary<string, string?> Variables { get; } = [];

    public bool Runs => Process is { Runs: true };

    /// <summary>Starts the process; it is not ready yet.</summary>
    public NodeProcess Start()
    {
        Process?.Dispose();
        (string, string?)[] variables = [("CLUSTER_FEATURE_LEVELS", Levels), .. Variables.Select(pair => (pair.Key, pair.Value))];
        Process = NodeProcess.StartNode(Log, Host.Namespace, Program, variables, [.. _arguments, .. Definitions(OwnDefinitions)]);
        return Process;
    }

    /// <summary>True if it was terminated and has not been restarted.</summary>
    public bool IsMissing => Process is { WasEnded: true };

    /// <summary>The first LSN of shard 0's oldest segment, read from its hexadecimal file name.</summary>
    public long OldestLsn => Directory.EnumerateFiles(Path.Combine(Folder, "shard-0000"), "wal-*")
        .Min(path => Convert.ToInt64(Path.GetFileName(path).Substring(4, 16), 16));

    public Task StartAsync() => Start().ReadyAsync();

    public Task KillAsync() => Process!.KillAsync();

    public RespClient Connect() => RespClient.Connect(Host.Address, RespPort);

    public Task<TopologyDocument> TopologyAsync() => TopologyDocument.ReadAsync(Host.Address, HttpPort);

    /// <summary>Waits until this leader of the meta shard has decided, after cluster.down-after, not to down that member.</summary>
    public Task SparesAsync(Member other) => Poll.UntilAsync(
        $"{Name} spares {other.Name}", () => Log.Find(0, $"@{other.Host.Address}:{other.RemotingPort} stays in the Akka").Length > 0);

    public void Dispose() => Process?.Dispose();

    private string[] OfHost() => Host == Host.Loopback
        ? []
        : [
            $"cluster.resp.host={Host.Address}", $"cluster.http.host={Host.Address}", $"akka.remote.dot-netty.tcp.hostname={Host.Address}",
            "cluster.allow-insecure=on",
        ];

    private static IEnumerable<string> Definitions(IEnumerable<string> definitions) =>
        definitions.SelectMany(definition => (string[])["-D", definition]);
}
