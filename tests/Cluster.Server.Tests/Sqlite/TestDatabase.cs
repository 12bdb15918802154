using Cluster.Server.Sqlite;
using Cluster.Server.Tests.PageLogHosting;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Cluster.Shards.Status;
using Cluster.Sqlite.Capture;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Sqlite;

/// <summary>One node's view of a database. Several share one real shard, and the test decides which of them leads.</summary>
internal sealed class TestDatabase : IAsyncDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>Nothing happens by interval.</summary>
    public static readonly SqliteClusterSettings OnRequest = new([], "", TimeSpan.FromHours(1), TimeSpan.Zero, TimeSpan.Zero);

    private readonly TemporaryFolder _folder = new();
    private readonly ShardCell _cell = new(0);

    public TestDatabase(
        PageLog log, SqliteClusterSettings? settings = null, bool reachesOthers = false,
        TimeSpan? transactionTimeout = null, TimeSpan? vacancyTimeout = null, string? root = null, TimeSpan leaderAge = default,
        TimeSpan? replicaInterval = null, SourceDemand? demand = null)
    {
        Root = root ?? Path.Combine(_folder.Path, "app");
        var folder = new DatabaseFolder(Root, "app");
        folder.ResetWork();
        Database = new ClusterDatabase(
            new DatabaseContext("app", log, () => _cell, folder, settings ?? OnRequest, NullLogger.Instance)
            {
                Id = CatalogEntry.ListedId, Demand = demand ?? SourceDemand.None,
            },
            new DatabaseNode(Guid.NewGuid(), other => reachesOthers && other != Guid.Empty, TestHost.Watch())
            {
                IsImpaired = _ => OthersAreImpaired,
                LeaderAge = leaderAge,
                ReplicaInterval = replicaInterval ?? DatabaseNode.DefaultReplicaInterval,
                ImpairedReleaseTimeout = TimeSpan.FromMilliseconds(100),
                ReleaseTimeout = 2 * Patience,
                TransactionTimeout = transactionTimeout ?? 2 * Patience,
                VacancyTimeout = vacancyTimeout ?? 2 * Patience,
            });
    }

    public ClusterDatabase Database { get; }

    public string Root { get; }

    /// <summary>What this node knows of the shard.</summary>
    public ShardCell Cell => _cell;

    public bool OthersAreImpaired { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public string[] WriterFolders => Directory.GetDirectories(Path.Combine(Root, "work"), "writer-*");

    /// <summary>On the writer's file, it stands for a call that has committed and has not yet asked for its sync.</summary>
    public static string? Run(string path, params string[] statements)
    {
        using var connection = SqliteConnection.Open(path, Patience);
        return statements.Select(connection.Execute).ToList()[^1];
    }

    public async Task UntilAsync(Func<bool> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        for (long start = Environment.TickCount64; !condition(); await timer.WaitForNextTickAsync())
            Assert.True(Environment.TickCount64 - start < Patience.TotalMilliseconds, $"timed out; {Database.Problem}");
    }

    public void Lead() => _cell.State = ShardState.Leading;

    /// <summary>Leads until it is the writer. It keeps the lease until another node leads.</summary>
    public async Task<DatabaseWriter> TakeOverAsync()
    {
        await new DatabaseCatalog(Database.Log.Keys).AddListedAsync("app", Database.Log, default);
        Lead();
        await UntilAsync(() => Database.Writer is not null);
        _cell.State = ShardState.Replicating;
        Assert.NotNull(await Database.Writer!.SyncAsync());
        return Database.Writer;
    }

    public async Task<string?> QueryReplicaAsync(long? position, string sql)
    {
        await UntilAsync(() => Database.ReplicaPosition >= position!.Value);
        return Run(Database.ReplicaPath, sql);
    }

    public async ValueTask DisposeAsync()
    {
        await Database.DisposeAsync();
        _folder.Dispose();
    }
}
