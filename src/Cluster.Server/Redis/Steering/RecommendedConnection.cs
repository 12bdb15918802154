namespace Cluster.Server.Redis.Steering;

/// <summary>What docs/redis/README.md recommends, and why.</summary>
internal static class RecommendedConnection
{
    public const string StackExchangeOptions = "abortConnect=false,connectTimeout=2000,syncTimeout=2000,keepAlive=2";

    /// <param name="addresses">HOST:PORT of all voters.</param>
    public static string ForStackExchange(IEnumerable<string> addresses) => string.Join(',', addresses.Append(StackExchangeOptions));
}
