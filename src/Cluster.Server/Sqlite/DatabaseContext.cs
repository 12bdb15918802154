using Cluster.Server.Settings;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Cluster.Shards.Status;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>What the parts of one database on this node share.</summary>
internal sealed record DatabaseContext(
    string Name, PageLog Log, Func<ShardCell> FindShard, DatabaseFolder Folder, SqliteClusterSettings Settings, ILogger Logger)
{
    /// <summary>From the catalog.</summary>
    public required string Id { get; init; }

    /// <summary>Whether syncs have <see cref="EntrySteps"/>.</summary>
    public Func<bool> KeepsSteps { get; init; } = () => true;

    /// <summary>Whether the log has the batons with which transactions have begun, and reserved keys.</summary>
    public Func<bool> KeepsBatons { get; init; } = () => true;

    /// <summary>The tables whose changes slots want.</summary>
    public SourceDemand Demand { get; init; } = SourceDemand.None;

    /// <summary>It outlasts the leases.</summary>
    public LockUsage LockUsage { get; } = new();

    /// <summary>The one that has the log now.</summary>
    public ShardCell Shard => FindShard();

    public CommitGate Gate { get; } = new(FindShard);

    public static PageLog LogOf(ShardRouter router, string name) => new(router, "sqlite", name);
}
