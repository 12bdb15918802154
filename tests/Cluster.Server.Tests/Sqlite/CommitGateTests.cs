using System.Text;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Tests.PageLogHosting;
using Cluster.Server.Tests.Sqlite.Sql;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.Sqlite;

/// <summary>The real shard refuses writes as it does for an archive that is behind.</summary>
public sealed class CommitGateTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Insert = "INSERT INTO t VALUES(1)", Count = "SELECT count(*) FROM t";

    /// <summary>Its sync has several parts.</summary>
    private const string LargeInsert = "INSERT INTO t VALUES(randomblob(1200000))";

    private readonly LiveShards _shards = new(1);
    private readonly ObservedKeys _keys;
    private readonly TestDatabase _node;

    public CommitGateTests()
    {
        _keys = new ObservedKeys(_shards.Backend.Router);
        _node = new TestDatabase(new PageLog(_keys, "sqlite/app"));
    }

    public async Task InitializeAsync()
    {
        await _node.TakeOverAsync();
        _node.Lead();
        Assert.Equal("", await RunAsync("CREATE TABLE t(v)"));
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _shards.DisposeAsync();
    }

    [Fact]
    public async Task No_write_commits_while_the_shard_refuses_and_reads_go_on_under_the_same_lease()
    {
        var head = _node.Database.Head;
        string? open = (await CallAsync(Body(null, "BEGIN", Insert))).Baton();
        Refuse(true);
        Assert.Equal("WRITE_REFUSED STREAM_CLOSED", (await CallAsync(Body(open, "COMMIT", Insert))).Summary());
        foreach (string write in (string[])[Insert, Insert + " RETURNING v", "DROP TABLE t", "VACUUM", "PRAGMA user_version = 1"])
            Assert.Equal("WRITE_REFUSED 0", await RunAsync(write, Count));
        Assert.Equal("0", await RunAsync("BEGIN IMMEDIATE", Count, "COMMIT", "CREATE TABLE IF NOT EXISTS t(v)"));
        Assert.Equal("1", await RunAsync("CREATE TEMP TABLE s(v)", "INSERT INTO s VALUES(1)", "SELECT count(*) FROM s"));
        Assert.Equal((head.Generation, head.Position), (_node.Database.Head.Generation, _node.Database.Head.Position));
        Refuse(false);
        Assert.Equal("1", await RunAsync(Insert, Count));
    }

    [Fact]
    public async Task A_write_waits_for_a_throttled_shard_before_it_runs_and_reads_go_on()
    {
        TaskCompletionSource held = new(), admitted = new();
        _node.Cell.Resyncs.Throttled(limit: 1000, throttledMicros: 0);
        _keys.OnConfirm = async send =>
        {
            if (held.TrySetResult()) await admitted.Task;
            return await send();
        };
        var write = RunAsync(Insert);
        await held.Task.WaitAsync(Patience);
        Assert.Equal("0", await RunAsync(Count));
        admitted.SetResult();
        Assert.Equal("", await write);

        var never = new TaskCompletionSource<WatchedValue>();
        int exchanges = 0;
        _keys.OnConfirm = send => ++exchanges == 1 ? never.Task : send();
        var requests = new[] { new { type = "execute", stmt = new { sql = Insert } } };
        var late = await CallAsync(JsonSerializer.Serialize(new { session = new { wait_ms = 1 }, requests }));
        Assert.Contains("throttles writes", late.GetRawText());
    }

    [Theory]
    [InlineData(Insert, 1)]
    [InlineData(LargeInsert, 1)]
    [InlineData(LargeInsert, 2)]
    public async Task A_commit_that_the_refusal_overtakes_is_acknowledged(string insert, int part)
    {
        _keys.OnWrite = send =>
        {
            if (--part == 0) Refuse(true);
            return send();
        };
        Assert.Equal("", await RunAsync(insert));
        Assert.Equal("WRITE_REFUSED 1", await RunAsync(Insert, Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_commit_that_has_no_room_in_the_reserve_is_given_up_for_certain_and_reads_go_on(int part)
    {
        var (before, id) = (_node.Database.Head, Guid.NewGuid());
        _keys.OnWrite = send =>
        {
            if (--part != 0) return send();
            Refuse(true);
            throw new PageLogException(PageLogProblem.Refused, "no room");
        };
        Assert.Null(await OutcomeOfLostAsync(CallAsync(Body(null, LargeInsert, Close), id), before, id));
        await _node.UntilAsync(() => _node.Database.Writer is { IsEnding: false } next && next.Head.Generation > before.Generation);
        Assert.Equal("WRITE_REFUSED 0", await RunAsync(Insert, Count));
        Refuse(false);
        Assert.Equal("1", await RunAsync(Insert, Count));
    }

    [Fact]
    public async Task A_refusal_after_an_attempt_without_a_reply_does_not_deny_that_attempt()
    {
        var (before, id) = (_node.Database.Head, Guid.NewGuid());
        int attempts = 0;
        _keys.OnWrite = async send =>
        {
            if (++attempts > 2) return await send();
            if (attempts == 2) throw new PageLogException(PageLogProblem.Refused, "no room");
            await send();
            Refuse(true);
            throw new PageLogException(PageLogProblem.Unavailable, "no reply");
        };
        Assert.NotNull(await OutcomeOfLostAsync(CallAsync(Body(null, Insert, Close), id), before, id));
        await _node.UntilAsync(() => _node.Database.Writer is { IsEnding: false } next && next.Head.Generation > before.Generation);
        Assert.Equal("1", await RunAsync(Count));
    }

    private void Refuse(bool isRefusing) => _shards.Backend.Directory[0].WritesStopped = _node.Cell.WritesStopped = isRefusing;

    /// <summary>What the node that the client has reached finds in the log. Null if the call has committed nothing.</summary>
    private async Task<SqlReply?> OutcomeOfLostAsync(Task call, PageLogHead before, Guid id)
    {
        Assert.Equal(SqlCallException.Unknown, (await Assert.ThrowsAsync<SqlCallException>(() => call)).Status);
        using var follower = TestHost.Watch().Follow(_node.Database.Log, () => _shards.Backend.Directory[0], TimeSpan.Zero);
        return await LostReply.FindAsync(follower, before, id, new TaskCompletionSource().Task.WaitAsync, Patience, default);
    }

    private async Task<string> RunAsync(params string[] requests) => (await CallAsync(Body(null, [.. requests, Close]))).Summary();

    private async Task<JsonElement> CallAsync(string body, Guid? id = null)
    {
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        var call = new SqlCall(id ?? Guid.NewGuid(), new("user", MayWrite: true), Encoding.UTF8.GetBytes(body));
        return JsonElement.Parse((await _node.Database.Writer!.Sql.RunAsync(call, memory, default)).Json.Span);
    }
}
