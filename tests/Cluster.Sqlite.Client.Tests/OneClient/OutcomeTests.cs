using Cluster.Client;
using Cluster.Feed;
using Microsoft.EntityFrameworkCore;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient;

/// <summary>A call may fail although it has written.</summary>
[Collection(nameof(TestNode))]
public sealed class OutcomeTests(TestNode node) : IDisposable
{
    private readonly ClusterClient _client = new($"Hosts={node.Host};Timeout=90");
    private readonly string _name = Service.NewName();

    [Theory]
    [InlineData("redis.pcall('LPUSH', KEYS[1], 1)")]
    [InlineData("redis.error_reply('ERR over the limit')")]
    [InlineData("redis.error_reply('TRYAGAIN in a minute')")]
    [InlineData("redis.error_reply('BUSY')")]
    public async Task An_error_that_a_script_returns_is_unknown(string reply)
    {
        await using var redis = await _client.ConnectRedisAsync(options => options.AsyncTimeout = 90_000);
        var keys = redis.GetDatabase();
        var outcome = await OutcomeAsync(() => keys.ScriptEvaluateAsync($"redis.call('INCR', KEYS[1]) return {reply}", [_name]));
        Assert.Equal((1, WriteOutcome.Unknown), ((int)await keys.StringGetAsync(_name), outcome));
    }

    [Fact]
    public async Task A_nodes_own_refusal_is_not_applied()
    {
        await using var redis = await _client.ConnectRedisAsync(options => options.AsyncTimeout = 90_000);
        Assert.Equal(WriteOutcome.NotApplied, await OutcomeAsync(() => redis.GetDatabase().ScriptEvaluateAsync(new byte[20])));
    }

    [Theory]
    [InlineData("CLUSTERDOWN the shard has no leader; a majority of its replicas is needed")]
    [InlineData("TRYAGAIN the shard's leader changed before the command took effect")]
    [InlineData("LOADING the node is starting")]
    public void The_refusals_of_a_failover_are_not_applied(string reply) =>
        Assert.Equal(WriteOutcome.NotApplied, ClusterErrors.OutcomeOf(new RedisServerException(default, default, reply)));

    [Theory]
    [InlineData("INSERT INTO t(v) VALUES(1), (1)", 0)]
    [InlineData("INSERT OR FAIL INTO t(v) VALUES(1), (1)", 1)]
    [InlineData("INSERT INTO t(w) VALUES(1), (1)", 1)]
    [InlineData("INSERT INTO t(v) VALUES(13)", 1)]
    [InlineData("BEGIN; INSERT INTO t(v) VALUES(1), (1)", 0)]
    [InlineData("BEGIN; INSERT INTO t(v) VALUES(1); INSERT INTO t(v) VALUES(1)", 1)]
    public async Task A_command_is_not_applied_only_if_it_has_left_no_row(string sql, int rows)
    {
        await using var db = await _client.GetDatabase(_name).OpenConnectionAsync();
        await db.ExecuteAsync("""
            CREATE TABLE t(v UNIQUE, w UNIQUE ON CONFLICT FAIL);
            CREATE TRIGGER unlucky AFTER INSERT ON t WHEN new.v = 13 BEGIN SELECT RAISE(FAIL, 'unlucky'); END
            """);
        var outcome = await OutcomeAsync(() => db.ExecuteAsync(sql));
        Assert.Equal(rows, await db.ExecuteScalarAsync<int>("SELECT count(*) FROM t"));
        Assert.Equal(rows == 0 ? WriteOutcome.NotApplied : WriteOutcome.Unknown, outcome);
    }

    [Fact]
    public async Task An_error_of_a_file_is_unknown()
    {
        await using var db = new Microsoft.Data.Sqlite.SqliteConnection("Data Source=:memory:");
        await db.OpenAsync();
        var outcome = await OutcomeAsync(() => db.ExecuteAsync("CREATE TABLE t AS SELECT 1; DELETE FROM missing"));
        Assert.Equal((1, WriteOutcome.Unknown), (await db.ExecuteScalarAsync<int>("SELECT count(*) FROM t"), outcome));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_save_is_not_applied_only_if_it_is_rolled_back(bool hasTransaction, bool isConflict)
    {
        await using var db = new Notebook(new DbContextOptionsBuilder<Notebook>().UseClusterSqlite(_client, _name).Options);
        await db.Database.EnsureCreatedAsync();
        await db.Database.ExecuteSqlRawAsync("INSERT INTO Notes VALUES(1, '')");
        if (!hasTransaction) db.Database.AutoTransactionBehavior = AutoTransactionBehavior.Never;
        db.Remove(new Note { Id = 1 });
        if (isConflict) db.Remove(new Note { Id = 2 });
        else db.Add(new Note { Text = null! });
        var outcome = await OutcomeAsync(() => db.SaveChangesAsync());
        Assert.Equal(hasTransaction ? (1, WriteOutcome.NotApplied) : (0, WriteOutcome.Unknown), (await db.Notes.CountAsync(), outcome));
    }

    [Fact]
    public async Task A_feeds_refusal_after_a_lost_reply_is_unknown()
    {
        using var relay = new Relay(node.Address);
        using var feed = new FeedClient(_name, [new Uri($"http://{relay.Setting.Split('=')[1]}")]);
        relay.DropReply("cursor=");
        Assert.Equal(WriteOutcome.Unknown, await OutcomeAsync(() => feed.ConfirmAsync("none")));
        Assert.True(relay.HasCut);
    }

    public void Dispose() => _client.Dispose();

    private static async Task<WriteOutcome?> OutcomeAsync(Func<Task> call) =>
        ClusterErrors.OutcomeOf(await Assert.ThrowsAnyAsync<Exception>(call));
}
