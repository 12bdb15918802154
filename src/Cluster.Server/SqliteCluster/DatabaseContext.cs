using Cluster.Actors.PageLogs;
using Cluster.Actors.Shards;
using Cluster.Node.PageLogs;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.SqliteCluster;

/// <summary>What the parts of one database on this node share.</summary>
internal sealed record DatabaseContext(
    string Name, PageLog Log, ShardCell Shard, DatabaseFolder Folder, SqliteClusterSettings Settings, ILogger Logger)
{
    /// <summary>From the catalog. Empty for a database of the configuration.</summary>
    public string Id { get; init; } = "";

    public static PageLog LogOf(ShardRouter router, string name) => new(router, PageLogName.ShardOf(router, name), "sqlite/" + name);
}
