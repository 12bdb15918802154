using System.Data;
using System.Data.Common;
using Cluster.Client;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using static Cluster.Sqlite.Client.Tests.Shop;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>Data Source gives the results and errors of a node.</summary>
[Collection(nameof(TestNode))]
public sealed class LocalFilesTests(TestNode node)
{
    private const string Count = "SELECT count(*) FROM Orders";

    private readonly string _name = Service.NewName();

    [Fact]
    public async Task A_node_a_folder_and_memory_give_the_same_results_and_errors()
    {
        using var folder = new TemporaryFolder();
        var expected = await ResultsAsync($"Hosts={node.Host}");
        Assert.Equal(["0", "0", "3", "2067 NotApplied", "0 NotApplied"], expected[..5].Select(result => result.Split(':')[0]));
        Assert.Equal(expected, await ResultsAsync($"Data Source={folder.Path}"));
        Assert.Equal(expected, await ResultsAsync("Data Source=:memory:"));
    }

    [Fact]
    public void Memory_leaves_no_file_and_a_folder_keeps_a_file_that_another_provider_has_made()
    {
        using var folder = new TemporaryFolder();
        using (var earlier = new SqliteConnection($"Data Source={folder.Path}/shop.db;Pooling=false"))
            earlier.Execute("CREATE TABLE t AS SELECT 1");
        using (var client = new ClusterClient($"Data Source={folder.Path}"))
        using (var db = client.GetDatabase("shop").OpenConnection())
            Assert.Equal(1, db.Execute("INSERT INTO t SELECT * FROM t"));
        Assert.Equal(["shop.db"], Directory.GetFiles(folder.Path).Select(Path.GetFileName));

        var memory = new ClusterClient("Data Source=:memory:");
        using var open = memory.GetDatabase("shop").OpenConnection();
        open.Execute("CREATE TABLE t(v); BEGIN IMMEDIATE");
        Assert.True(Directory.Exists(open.DataSource));
        memory.Dispose();
        Assert.True(Assert.Throws<ClusterSqliteException>(() => open.Execute("COMMIT")).IsTransient);
        Assert.Throws<ClusterSqliteException>(() => open.Execute("CREATE TABLE t(v)"));
        Assert.False(Directory.Exists(open.DataSource));
    }

    [Fact]
    public async Task Concurrent_transactions_on_a_file_lose_no_update()
    {
        using var client = new ClusterClient("Data Source=:memory:;Timeout=90");
        await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => Task.Run(async () =>
        {
            await using var db = NewShop(client);
            await db.Database.EnsureCreatedAsync();
            await using var transaction = await db.Database.BeginTransactionAsync();
            db.Add(new Order { Version = await db.Orders.CountAsync() });
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        })));
        await using var shop = NewShop(client);
        Assert.Equal(Enumerable.Range(0, 16), shop.Orders.Select(order => order.Version).AsEnumerable().Order());
    }

    private Shop NewShop(ClusterClient client) => new(new DbContextOptionsBuilder().UseClusterSqlite(client, _name));

    private async Task<List<string>> ResultsAsync(string text)
    {
        using var client = new ClusterClient(text + ";Timeout=90");
        var source = client.GetDatabase(_name);
        List<string> results = [];
        await using (var setup = NewShop(client))
        {
            await setup.Database.EnsureCreatedAsync();
            setup.AddRange(new Order(), new Order { Lines = [new() { Notes = [new()] }] }, new Order());
            await setup.SaveChangesAsync();
            await setup.Database.ExecuteSqlRawAsync("CREATE UNIQUE INDEX products ON Lines(Product)");
        }

        foreach (var level in (IsolationLevel[])[IsolationLevel.Unspecified, IsolationLevel.ReadUncommitted])
        {
            await NoteAsync(async (one, two) =>
            {
                await using var writing = await one.Database.BeginTransactionAsync();
                await one.Orders.ExecuteUpdateAsync(set => set.SetProperty(order => order.Version, 5));
                await using var reading = level == IsolationLevel.Unspecified ? null : await two.Database.BeginTransactionAsync(level);
                return await two.Orders.SumAsync(order => order.Version);
            });
        }

        await NoteSqlAsync((one, two) =>
        {
            using var reader = one.ExecuteReader("SELECT * FROM Orders");
            reader.Read();
            return two.Execute("UPDATE Orders SET Version = 1");
        });
        await NoteAsync(async (one, _) => await one.Add(new Order { Lines = [new()] }).Context.SaveChangesAsync());
        await NoteAsync(async (one, _) => await one.Remove(new Order { Id = 1, Version = 77 }).Context.SaveChangesAsync());
        await NoteAsync(async (one, _) => (await one.Newest(3).ToListAsync()).Sum(order => order.Lines.Sum(line => line.Notes.Count)));
        await NoteSqlAsync((one, _) =>
        {
            using var batch = one.CreateBatch();
            batch.BatchCommands.Add(new ClusterSqliteBatchCommand("UPDATE Orders SET Version = 2 WHERE Id = 1"));
            batch.BatchCommands.Add(new ClusterSqliteBatchCommand("SELECT 'tea' REGEXP '^t.a$'"));
            return $"{batch.ExecuteScalar()} {batch.BatchCommands[0].RecordsAffected}";
        });
        foreach (bool isOvertaken in (bool[])[false, true, true])
        {
            await NoteSqlAsync((one, two) =>
            {
                using var reader = one.ExecuteReader($"SELECT * FROM Orders -- {isOvertaken}");
                if (isOvertaken) two.Execute("UPDATE Orders SET Version = Version + 1");
                return one.Execute("UPDATE Orders SET Version = 9") + one.Execute("UPDATE Orders SET Version = 8");
            });
        }

        string[] commands =
        [
            "ATTACH ':memory:' AS other", "PRAGMA writable_schema = 1", "PRAGMA journal_mode = DELETE", "VACUUM", "SELECT ef_add('1', 2)",
            "PRAGMA synchronous = 0; PRAGMA synchronous", "INSERT INTO Lines VALUES(9, 99, 'orphan')", "DELETE FROM Note; SELEC 1",
            "CREATE TEMP TABLE s(v); " + Count, "CREATE TEMP TABLE s(v); " + Count, "SELECT \"text\"",
        ];
        foreach (string sql in commands) await NoteSqlAsync((one, _) => one.ExecuteScalar(sql));
        await NoteAsync(async (one, _) =>
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));
            const string endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => one.Database.ExecuteSqlRawAsync(endless, limit.Token));
            return await one.Orders.CountAsync();
        });
        await NoteAsync(async (one, two) =>
        {
            int before = await two.Orders.CountAsync();
            bool[] answers = [await one.Database.EnsureDeletedAsync(), await one.Database.EnsureCreatedAsync()];
            return $"{before} {string.Join(' ', answers)} {await two.Orders.CountAsync()}";
        });
        Assert.Equal("3 True True 0", results[^1]);
        Assert.Throws<ArgumentException>(() => client.GetDatabase("shop.test"));
        Assert.Throws<ArgumentException>(() => client.GetDocuments("shop.test"));
        return results;

        Task NoteSqlAsync(Func<DbConnection, DbConnection, object?> run) => NoteAsync((_, _) =>
        {
            using DbConnection one = source.OpenConnection(), two = source.OpenConnection();
            return Task.FromResult(run(one, two));
        });

        async Task NoteAsync(Func<Shop, Shop, Task<object?>> run)
        {
            await using Shop one = NewShop(client), two = NewShop(client);
            try
            {
                results.Add($"{await run(one, two)}");
            }
            catch (Exception error) when (error is DbException or DbUpdateException)
            {
                var cause = error.GetBaseException();
                int code = (cause as ClusterSqliteException)?.SqliteExtendedErrorCode ?? 0;
                results.Add($"{code} {ClusterErrors.OutcomeOf(error)}: {error.GetType().Name} {cause.Message}");
            }
        }
    }
}
