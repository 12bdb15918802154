using System.Diagnostics;
using Cluster.Buckets;
using Cluster.Client;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>The node's limit is set above what its real disk has left.</summary>
public sealed class LowDiskTests : IDisposable
{
    private const string Insert = "INSERT INTO t VALUES(1)", Count = "SELECT count(*) FROM t";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_node_that_starts_on_a_low_disk_serves_reads_and_refuses_writes_at_once_with_the_cause()
    {
        await using (var roomy = await ClusterNode.StartAsync(UseFolder))
        {
            await using var first = TestNode.Open(DatabaseAt(roomy, "shop"));
            await first.ExecuteAsync($"CREATE TABLE t(v); {Insert}");
            await using var filled = BucketClient.Connect($"{roomy.HttpAddress}", "shop");
            await filled.InsertAsync("{}");
        }

        string low = $"{new DriveInfo(_folder.FullName).AvailableFreeSpace / 2 * 3}";
        await using var node = await ClusterNode.StartAsync(options =>
        {
            UseFolder(options);
            options.Settings["cluster.free-bytes-low"] = options.Settings["cluster.free-bytes-high"] = low;
        });
        await using var db = TestNode.Open(DatabaseAt(node, "shop"));
        await using var bucket = BucketClient.Connect($"{node.HttpAddress}", "shop", new() { RetryFor = TestNode.Patience });
        Assert.Equal((1, 1L), (await db.ExecuteScalarAsync<int>(Count), await bucket.CountAsync()));

        var clock = Stopwatch.StartNew();
        await RefusedAsync(() => db.ExecuteAsync(Insert));
        await using (var transaction = await db.BeginTransactionAsync())
        {
            await db.ExecuteAsync(Insert, transaction: transaction);
            await RefusedAsync(() => transaction.CommitAsync());
        }

        await using var created = TestNode.Open(DatabaseAt(node, "new"));
        await RefusedAsync(() => created.ExecuteAsync("CREATE TABLE t(v)"));
        var refusal = await Assert.ThrowsAsync<BucketException>(() => bucket.InsertAsync("{}"));
        Assert.Equal(BucketError.Unavailable, refusal.Error);
        Assert.Contains("the disk", refusal.Message);
        Assert.InRange(clock.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(25));

        await using (var reading = await db.BeginTransactionAsync())
        {
            Assert.Equal((1, 1L), (await db.ExecuteScalarAsync<int>(Count, transaction: reading), await bucket.CountAsync()));
            await reading.CommitAsync();
        }

        using var http = new HttpClient { BaseAddress = node.HttpAddress };
        (await http.DeleteAsync("api/sqlite/shop")).EnsureSuccessStatusCode();
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static string DatabaseAt(ClusterNode node, string name) =>
        $"Nodes={node.HttpAddress};Database={name};Local Reads=false;Default Timeout=90";

    private static async Task RefusedAsync(Func<Task> write)
    {
        var error = await Assert.ThrowsAsync<ClusterSqliteException>(write);
        Assert.Equal((SQLitePCL.raw.SQLITE_FULL, WriteOutcome.NotApplied), (error.SqliteErrorCode, ClusterErrors.OutcomeOf(error)));
        Assert.Contains("the disk", error.Message);
    }

    private void UseFolder(ClusterOptions options) => (options.NodeName, options.DataDirectory) = ("node", _folder.FullName);
}
