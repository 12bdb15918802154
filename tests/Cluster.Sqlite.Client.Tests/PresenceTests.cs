using System.Diagnostics;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>The writer's idle limit is 10 s, so each timeout here tells how many of those have passed.</summary>
[Collection(nameof(TestNode))]
public sealed class PresenceTests : IDisposable
{
    private const int Transactions = 8, Tenants = 36;
    private const string Insert = "INSERT INTO t VALUES(1)", InsertAndCount = $"{Insert}; SELECT count(*) FROM t";

    private readonly Relay _relay;
    private readonly string _relayed;
    private readonly ClusterSqliteConnection _survivor;

    public PresenceTests(TestNode node)
    {
        string direct = node.NewDatabase() + ";Local Reads=false";
        _relay = new(node.Address);
        _relayed = direct + _relay.Setting;
        _survivor = TestNode.Open(direct);
        _survivor.Execute("CREATE TABLE t(v)");
    }

    [Fact]
    public async Task A_killed_process_frees_the_lock_before_the_idle_limit_and_commits_nothing()
    {
        using var child = await StartHolderAsync(_relay, _relayed);
        child.Kill();
        Assert.Equal(1, await _survivor.ExecuteScalarAsync<int>(InsertAndCount, commandTimeout: 7));
    }

    [Fact]
    [Trait("Tier", "2")] // It waits for the writer's idle limit.
    public async Task A_silent_process_with_many_transactions_costs_one_idle_limit_and_commits_nothing()
    {
        using var child = await StartHolderAsync(_relay, _relayed);
        try
        {
            _relay.Freeze();
            Assert.Equal(1, await _survivor.ExecuteScalarAsync<int>(InsertAndCount, commandTimeout: 18));
        }
        finally
        {
            child.Kill();
        }
    }

    [Fact]
    public async Task A_process_that_loses_only_its_presence_keeps_its_transaction()
    {
        using var db = TestNode.Open(_relayed);
        db.Execute($"BEGIN IMMEDIATE; {Insert}");
        await TestNode.UntilAsync(() => _relay.HasPresence);
        _relay.DropPresence();
        var locked = await Assert.ThrowsAsync<ClusterSqliteException>(() => _survivor.ExecuteAsync(Insert, commandTimeout: 3));
        Assert.Equal(SQLitePCL.raw.SQLITE_BUSY, locked.SqliteErrorCode);
        Assert.Equal(2, db.ExecuteScalar<int>($"{InsertAndCount}; COMMIT"));
    }

    [Fact]
    [Trait("Tier", "2")] // It waits for the writer's idle limit.
    public void A_deferred_transaction_gets_the_lock_after_one_that_its_own_process_has_forgotten()
    {
        using ClusterSqliteConnection forgotten = TestNode.Open(_relayed), db = TestNode.Open(_relayed);
        forgotten.Execute($"BEGIN IMMEDIATE; {Insert}");
        forgotten.Close();
        db.Execute("BEGIN DEFERRED");
        using var rows = db.QueryMultiple($"SELECT 7; {InsertAndCount}");
        Assert.Equal((7, 1), (rows.ReadSingle<int>(), rows.ReadSingle<int>()));
        db.Execute("COMMIT");
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task One_presence_shows_the_death_of_a_process_to_all_its_databases()
    {
        using var child = Start(nameof(ServeTenants), _relayed);
        try
        {
            Assert.Equal("served", await child.StandardOutput.ReadLineAsync());
            Assert.Equal(1, _relay.Presences);
        }
        finally
        {
            child.Kill();
        }

        await Task.WhenAll(Enumerable.Range(0, Tenants).Select(async tenant =>
        {
            await using var db = TestNode.Open($"{_survivor.ConnectionString};Database=presence{tenant}");
            Assert.Equal(1, await db.ExecuteScalarAsync<int>(InsertAndCount, commandTimeout: 7));
        }));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_writer_learns_from_another_node_that_a_process_lives_or_has_died()
    {
        await using var first = await ClusterNode.StartAsync();
        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        string direct = $"Nodes={first.HttpAddress};Database=app;Local Reads=false;Default Timeout=90";
        await using var survivor = TestNode.Open(direct);
        await survivor.ExecuteAsync("CREATE TABLE t(v)");
        using var http = new HttpClient { BaseAddress = first.HttpAddress };
        var status = System.Text.Json.JsonElement.Parse(await http.GetStringAsync("api/sqlite/app"));
        var other = status.GetProperty("role").GetString() == "writer" ? second : first;

        using var cut = new Relay(other.HttpAddress);
        using var db = TestNode.Open(direct + cut.Setting);
        db.Execute($"BEGIN IMMEDIATE; {Insert}");
        await TestNode.UntilAsync(() => cut.HasPresence);
        cut.DropPresence();
        await Assert.ThrowsAsync<ClusterSqliteException>(() => survivor.ExecuteAsync(Insert, commandTimeout: 3));
        db.Execute("COMMIT");

        using var relay = new Relay(other.HttpAddress);
        using var child = await StartHolderAsync(relay, direct + relay.Setting);
        child.Kill();
        Assert.Equal(2, await survivor.ExecuteScalarAsync<int>(InsertAndCount, commandTimeout: 7));
    }

    public void Dispose()
    {
        _survivor.Dispose();
        _relay.Dispose();
    }

    /// <summary>In a process of its own. One transaction keeps the lock, and the others wait for it on the writer.</summary>
    internal static void Hold(string database)
    {
        for (int i = 0; i < Transactions; i++) new Thread(Run) { IsBackground = true }.Start();
        Console.ReadLine();

        void Run()
        {
            using var db = TestNode.Open(database);
            db.Execute($"BEGIN IMMEDIATE; {Insert}");
            Console.WriteLine("locked");
            Console.ReadLine();
        }
    }

    /// <summary>In a process of its own. Each transaction keeps the lock of its database.</summary>
    internal static void ServeTenants(string database)
    {
        var tenants = Enumerable.Range(0, Tenants).Select(tenant => TestNode.Open($"{database};Database=presence{tenant}")).ToList();
        tenants.ForEach(db => db.Execute("CREATE TABLE t(v)"));
        tenants.ForEach(db => db.Execute($"BEGIN IMMEDIATE; {Insert}"));
        Console.WriteLine("served");
        Console.ReadLine();
        GC.KeepAlive(tenants);
    }

    private static Process Start(string method, string database) =>
        Process.Start(new ProcessStartInfo("dotnet", [typeof(Program).Assembly.Location, method, database])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!;

    private static async Task<Process> StartHolderAsync(Relay relay, string database)
    {
        var child = Start(nameof(Hold), database);
        Assert.Equal("locked", await child.StandardOutput.ReadLineAsync());
        await TestNode.UntilAsync(() => relay.HasPresence && relay.Pipelines >= Transactions);
        return child;
    }
}
