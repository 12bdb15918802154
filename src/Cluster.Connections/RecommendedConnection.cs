using static ClusterConnections.HostAndPort;

namespace ClusterConnections;

/// <summary>What docs/redis/README.md recommends, and why.</summary>
internal static class RecommendedConnection
{
    public const string StackExchangeOptions = "abortConnect=false,connectTimeout=2000,syncTimeout=2000,keepAlive=2";

    /// <summary>A host of a ClusterClient has its HTTP port this far above its Redis port, unless it names both.</summary>
    public const int HttpPortDistance = 1000;

    /// <summary>For a ClusterClient.</summary>
    /// <param name="nodes">The Redis and HTTP address of each, as HOST:PORT.</param>
    public static string ForClient(IEnumerable<(string Resp, string Http)> nodes) => "Hosts=" + string.Join(',', nodes.Select(node =>
        PortOf(node.Http) == PortOf(node.Resp) + HttpPortDistance ? InUrl(node.Resp) : $"{InUrl(node.Resp)}:{PortOf(node.Http)}"));

    /// <param name="addresses">HOST:PORT of all voters.</param>
    public static string ForStackExchange(IEnumerable<string> addresses) =>
        string.Join(',', addresses.Select(InUrl).Append(StackExchangeOptions));

    private static int PortOf(string address) => Parse(address).Port;
}
