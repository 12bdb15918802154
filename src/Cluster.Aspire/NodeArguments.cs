using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>The arguments with which `dotnet` runs a node.</summary>
internal static class NodeArguments
{
    /// <summary>The keys that Aspire's model decides.</summary>
    public static readonly string[] OwnKeys =
    [
        "cluster.name", "cluster.node-name", "cluster.data-dir", "cluster.bootstrap-expect", "cluster.resp.port", "cluster.http.port",
        "akka.remote.dot-netty.tcp.hostname", "akka.remote.dot-netty.tcp.port", "akka.cluster.seed-nodes",
    ];

    /// <summary>The endpoints must have their ports.</summary>
    public static IEnumerable<string> Of(ClusterResource cluster, int index)
    {
        var node = cluster.Nodes[index];
        var seeds = cluster.Nodes.Select(seed => $"\"akka.tcp://cluster@127.0.0.1:{seed.GetEndpoint("remoting").Port}\"");
        string[] definitions =
        [
            .. cluster.Settings.Select(setting => $"{setting.Key}={setting.Value}"),
            $"cluster.node-name={NameOf(index)}",
            $"cluster.bootstrap-expect={cluster.Nodes.Count}",
            $"cluster.resp.port={node.GetEndpoint("redis").Port}",
            $"cluster.http.port={node.GetEndpoint("http").Port}",
            $"akka.remote.dot-netty.tcp.port={node.GetEndpoint("remoting").Port}",
            $"akka.cluster.seed-nodes=[{string.Join(',', seeds)}]",
        ];
        string folder = Path.Combine(cluster.DataDirectory, NameOf(index));
        // A cluster that stores no settings has its identity only from --standalone.
        return [.. Program(), "start", "--standalone", "--data", folder, .. definitions.SelectMany(text => new[] { "-D", text })];
    }

    public static string NameOf(int index) => $"node-{index + 1}";

    /// <summary>The node's assemblies are among the dependencies of this process, which is the AppHost or a test of it.</summary>
    private static string[] Program()
    {
        const string Suffix = ".deps.json";
        string dependencies = (AppContext.GetData("APP_CONTEXT_DEPS_FILES") as string ?? "").Split(';')[0];
        if (!File.Exists(dependencies)) throw new DistributedApplicationException($"AddCluster needs the AppHost's {Suffix} file.");
        return
        [
            "exec", "--depsfile", dependencies, "--runtimeconfig", dependencies[..^Suffix.Length] + ".runtimeconfig.json",
            Path.Combine(AppContext.BaseDirectory, "Cluster.Node.dll"),
        ];
    }
}
