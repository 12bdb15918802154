using System.Text;
using Cluster.Actors.PageLogs;
using Cluster.Actors.Shards;
using Cluster.Node.Resp;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.SqliteCluster;

/// <summary>What the parts of one database on this node share.</summary>
internal sealed record DatabaseContext(
    string Name, PageLog Log, ShardCell Shard, DatabaseFolder Folder, SqliteClusterSettings Settings, ILogger Logger)
{
    /// <summary>The shard of the Redis key with that name.</summary>
    public static int ShardOf(ShardRouter router, string name) =>
        HashSlot.ToShard(HashSlot.Of(Encoding.UTF8.GetBytes(name)), router.Shards);

    public static PageLog LogOf(ShardRouter router, string name) => new(router, ShardOf(router, name), "sqlite/" + name);
}
