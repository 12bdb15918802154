using Cluster.Server.Control.Keys;
using Cluster.Server.Start;
using Cluster.Shards.Topology;
using ClusterConnections;
using static ClusterConnections.HostAndPort;
using static ClusterConnections.RecommendedConnection;

namespace Cluster.Node.Launching;

/// <summary>What `cluster start` tells its operator. It names files, and never what they hold.</summary>
internal sealed class StartGuide(StartFolder folder)
{
    /// <summary>Only the first node's folder has anything to keep.</summary>
    private bool HasArchiveKey => folder.JoinedPin is null && File.Exists(folder.Keep.ArchiveKeyFile);

    public static string[] ForLoopback((string Resp, string Http)[] nodes) =>
    [
        $"connect to {string.Join(',', nodes.Select(node => InUrl(node.Resp)))}, or open http://{InUrl(nodes[0].Http)}/",
        $".NET: {ForClient(nodes)}",
    ];

    public IEnumerable<string> Lines(NodeEntry node)
    {
        if (!folder.IsMember) return ForLoopback([(node.Resp, node.Http)]);
        var (host, port) = HostAndPort.Parse(node.Resp);
        // A restored cluster, or one from loopback, has only the users that it had.
        string user = folder.JoinedPin is null && !File.Exists(folder.FirstFile) ? "USER" : KeepFolder.Administrator;
        string[] connection =
        [
            $"connect: redis-cli --tls --cacert {ShellWord.Of(folder.AuthorityFile)} -h {host} -p {port} "
                + $"--user {user} --askpass",
            $".NET: {ForClient([(node.Resp, node.Http)])},OTHER-NODES;User=USER;Password=PASSWORD;"
                + "Authority=authority.pem",
            $"StackExchange.Redis: {ForStackExchange([node.Resp, "OTHER-NODES"])},"
                + "ssl=true,user=USER,password=PASSWORD",
            $"console: https://{InUrl(node.Http)}/",
            "add a node: run `cluster token` here, and `cluster start --listen HOST --join TOKEN` there",
        ];
        var keep = folder.Keep;
        if (folder.JoinedPin is not null || !Directory.Exists(keep.Folder)) return connection;
        return
        [
            .. connection,
            File.Exists(keep.PasswordFileOf(KeepFolder.Administrator))
                ? $"credentials: {keep.Folder} has the passwords of {KeepFolder.Administrator} and {KeepFolder.Scraper}, "
                    + "and authority.pem for clients"
                : $"authority: clients need {keep.AuthorityFile}, and trust this node with no earlier one",
            $"keep: move {keep.Folder} off this machine. A restore needs {(HasArchiveKey ? "all of it" : "it, the key of the archive")}, "
                + "and access to the archive",
        ];
    }

    /// <summary>Null once the operator has taken it away.</summary>
    public string? FindArchiveKey(string node) => HasArchiveKey ? KeyAdvice.PlaceOfArchiveKey(node, folder.Keep.Folder) : null;
}
