using Cluster.Actors.Topology;
using Cluster.Server.Resources;
using static Cluster.Server.Redis.Steering.RecommendedConnection;

namespace Cluster.Node.Start;

/// <summary>What `cluster start` tells its operator. It names files, and never what they hold.</summary>
internal sealed class StartGuide(StartFolder folder)
{
    /// <summary>Only the first node's folder has anything to keep.</summary>
    private bool HasArchiveKey => folder.JoinedPin is null && File.Exists(folder.ArchiveKeyFile);

    public static string[] ForLoopback((string Resp, string Http)[] nodes) =>
    [
        $"connect to {string.Join(',', nodes.Select(node => node.Resp))}, or open http://{nodes[0].Http}/",
        $".NET: {ForClient(nodes)}",
    ];

    public IEnumerable<string> Lines(NodeEntry node)
    {
        if (!folder.IsMember) return ForLoopback([(node.Resp, node.Http)]);
        int colon = node.Resp.LastIndexOf(':');
        // A restored cluster, or one from loopback, has only the users that it had.
        string user = folder.JoinedPin is null && !File.Exists(folder.FirstFile) ? "USER" : Founding.Administrator;
        string[] connection =
        [
            $"connect: redis-cli --tls --cacert {ShellWord.Of(folder.AuthorityFile)} -h {node.Resp[..colon]} -p {node.Resp[(colon + 1)..]} "
                + $"--user {user} --askpass",
            $".NET: {ForClient([(node.Resp, node.Http)])},OTHER-NODES;User=USER;Password=PASSWORD;"
                + "Authority=authority.pem",
            $"StackExchange.Redis: {ForStackExchange([InUrl(node.Resp), "OTHER-NODES"])},"
                + "ssl=true,user=USER,password=PASSWORD",
            $"console: https://{InUrl(node.Http)}/",
            "add a node: run `cluster token` here, and `cluster start --listen HOST --join TOKEN` there",
        ];
        if (folder.JoinedPin is not null || !Directory.Exists(folder.Keep)) return connection;
        return
        [
            .. connection,
            $"credentials: {folder.Keep} has the passwords of {Founding.Administrator} and {Founding.Scraper}, "
                + "and authority.pem for clients",
            $"keep: move {folder.Keep} off this machine; no node has a copy. A restore needs "
                + $"{(HasArchiveKey ? "its archive.key" : "the key of the archive")}, the password of a user, and access to the archive",
        ];
    }

    public IEnumerable<string> Advice(string node) => HasArchiveKey
        ? [$"{node} still has the archive's private key. Move {folder.Keep} off that machine: "
            + "if its disk is lost, nothing can be restored."]
        : [];
}
