using System.Collections.Immutable;
using System.Globalization;
using Cluster.Platform.Memory;
using Cluster.Server.Settings.Table;

namespace Cluster.Node.Local;

/// <summary>One node of a local cluster: its name and the arguments of its process.</summary>
internal sealed record LocalNode(string Name, ImmutableArray<string> Arguments)
{
    public string Folder { get; init; } = "";

    /// <summary>The settings among those arguments that the user has not given.</summary>
    public IReadOnlyDictionary<string, string> Own { get; init; } = ImmutableDictionary<string, string>.Empty;
}

/// <summary>
/// The nodes of a local cluster: names node-1 … node-N, folders DIR/node-1 …, and ports that count up from the configured ones
/// (7379, 8379 and 4053 unless -D says otherwise). Port 0 stays 0 for clients and HTTP.
/// </summary>
internal sealed record LocalPlan(ImmutableArray<LocalNode> Nodes)
{
    private const string SeedNodesKey = "akka.cluster.seed-nodes", ExpectKey = "cluster.bootstrap-expect";

    /// <summary>Gives the last lines for the addresses of all nodes.</summary>
    public Func<(string Resp, string Http)[], string[]>? Greeting { get; init; }

    public static string NameOf(int index) => "node-" + (index + 1).ToString(CultureInfo.InvariantCulture);

    /// <exception cref="SettingsException">A definition is invalid. No process has been started.</exception>
    public static LocalPlan Create(int nodes, IReadOnlyList<string> definitions, string? dataDir, IReadOnlyList<string>? files = null)
    {
        if (nodes is < 1 or > 9) throw new SettingsException($"--nodes: expected a number from 1 to 9, got {nodes}");
        var loaded = SettingsLoader.Load(files ?? [], definitions, dataDir);
        var settings = loaded.Settings;
        if (settings.Remoting.Port == 0)
            throw new SettingsException(
                "akka.remote.dot-netty.tcp.port: --nodes needs a fixed port, so that the nodes can find each other");
        CheckPorts(settings, nodes);
        string[] given = [.. (files ?? []).SelectMany(file => new[] { "--config", file }), .. definitions.SelectMany(Define)];
        return new LocalPlan([.. Enumerable.Range(0, nodes).Select(index =>
        {
            var own = SettingsOf(loaded, nodes, index);
            string name = own["cluster.node-name"];
            string folder = Path.Combine(settings.DataDir, name);
            var last = own.SelectMany(setting => Define($"{setting.Key}={setting.Value}"));
            return new LocalNode(name, ["start", "--data", folder, .. given, .. last]) { Folder = folder, Own = own };
        })]);
    }

    private static Dictionary<string, string> SettingsOf(LoadedSettings loaded, int nodes, int index)
    {
        var settings = loaded.Settings;
        var own = new Dictionary<string, string>
        {
            ["cluster.node-name"] = NameOf(index),
            ["cluster.resp.port"] = Port(settings.Resp.Port, index),
            ["cluster.http.port"] = Port(settings.Http.Port, index),
            ["akka.remote.dot-netty.tcp.port"] = Port(settings.Remoting.Port, index),
        };
        if (!loaded.IsGiven(ExpectKey)) own[ExpectKey] = nodes.ToString(CultureInfo.InvariantCulture);
        if (settings.MemoryLimit is null)
            own["cluster.memory-limit"] = $"{Math.Max(MemoryPlan.OfContainer().Bytes / nodes, MemoryPlan.BytesMin) >> 20}MiB";
        if (settings.Get(RespSection.SentinelPort) > 0) own["cluster.sentinel.port"] = Port(settings.Get(RespSection.SentinelPort), index);
        if (settings.SeedNodes.IsEmpty) own[SeedNodesKey] = Seeds(settings, nodes);
        return own;
    }

    private static string[] Define(string definition) => ["-D", definition];

    private static string Port(int first, int index) => (first == 0 ? 0 : first + index).ToString(CultureInfo.InvariantCulture);

    private static string Seeds(ClusterSettings settings, int nodes)
    {
        var addresses = new List<string>();
        for (int i = 0; i < nodes; i++)
            addresses.Add($"\"akka.tcp://{settings.Name}@{settings.Remoting.Host}:{Port(settings.Remoting.Port, i)}\"");
        return $"[{string.Join(", ", addresses)}]";
    }

    /// <summary>Overlapping ranges would make a node fail on a port that the user never specified.</summary>
    private static void CheckPorts(ClusterSettings settings, int nodes)
    {
        (string Key, int First)[] ranges =
            [("cluster.resp.port", settings.Resp.Port), ("cluster.http.port", settings.Http.Port),
                ("akka.remote.dot-netty.tcp.port", settings.Remoting.Port),
                ("cluster.sentinel.port", settings.Get(RespSection.SentinelPort))];
        foreach (var (key, first) in ranges)
            if (first + nodes - 1 > 65535)
                throw new SettingsException($"{key}: {nodes} nodes need the ports {first} to {first + nodes - 1}");
        for (int i = 0; i < ranges.Length; i++)
            for (int j = i + 1; j < ranges.Length; j++)
                if (ranges[i].First != 0 && ranges[j].First != 0 && Math.Abs(ranges[i].First - ranges[j].First) < nodes)
                    throw new SettingsException(
                        $"{ranges[i].Key} and {ranges[j].Key} are too close for {nodes} nodes: each node takes the next port");
    }
}
