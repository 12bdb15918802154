using System.Text;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Tests.PageLogHosting;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.Sqlite.Sql;

public sealed class SqlServiceTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Insert = "INSERT INTO t VALUES(1) RETURNING v", Count = "SELECT count(*) FROM t";

    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(100);
    private static readonly SqlUser User = new("user", MayWrite: true);
    private static readonly SqlLimits Patient = SqlLimits.Default with { Wait = Patience, IdleTransaction = Patience };

    private readonly LiveShards _shards = new(1);
    private readonly TaskCompletionSource _resume = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ObservedKeys _keys = null!;
    private TestDatabase? _node;
    private DatabaseWriter _writer = null!;

    private PageLog Log => DatabaseContext.LogOf(_shards.Backend.Router, "app");

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _resume.TrySetResult();
        if (_node is not null) await _node.DisposeAsync();
        await _shards.DisposeAsync();
    }

    [Fact]
    public async Task Commits_wait_for_the_quorum_and_share_a_sync()
    {
        await StartAsync(Patient with { Streams = 8 });
        long before = _writer.Head.Position;
        var held = HoldWritesAsync(areCommitted: false);
        Task<string>[] calls = [.. Enumerable.Range(0, 100).Select(i => RunAsync($"INSERT INTO t VALUES({i})"))];
        await held;
        await _node!.UntilAsync(() => Run(_writer.Path, Count) == "100");
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        _resume.SetResult();
        Assert.All(await Task.WhenAll(calls), Assert.Empty);
        Assert.InRange(_writer.Head.Position - before, 1, 2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_deposed_writer_reveals_nothing_and_the_log_shows_the_outcome(bool isCommitted)
    {
        await StartAsync(Patient);
        var (before, id, held) = (_writer.Head, Guid.NewGuid(), HoldWritesAsync(isCommitted));
        var write = CallAsync(Body(null, Insert, Close), id);
        await held;
        Task[] others = [RunAsync(Count), RunAsync(Insert), CallAsync(Body(null, "BEGIN", Count)), RunAsync("BEGIN IMMEDIATE", Count)];
        await using var next = new TestDatabase(Log);
        string path = (await next.TakeOverAsync()).Path;

        Assert.Equal(SqlCallException.Unknown, await StatusAsync(write));
        foreach (var other in others) Assert.Equal(SqlCallException.NotWriter, await StatusAsync(other));
        var found = await FindAsync(before, id, Patience);
        Assert.Equal(isCommitted ? "1" : null, found is null ? null : JsonElement.Parse(found.Json.Span).Summary());
        Assert.Equal(isCommitted ? "1" : "0", Run(path, Count));
    }

    [Fact]
    public async Task An_outcome_stays_unknown_while_the_lease_lasts_or_if_its_receipt_has_no_reply_or_is_trimmed()
    {
        await StartAsync(Patient);
        var (before, large, absent) = (_writer.Head, Guid.NewGuid(), Guid.NewGuid());
        await CallAsync(Body(null, Insert, "SELECT zeroblob(20000)", Close), large);
        await AssertUnknownAsync(absent, Short);
        using var next = await PageLogWriter.TryAcquireAsync(Log, Guid.NewGuid(), before.Generation, default);
        await AssertUnknownAsync(large, Patience);
        Assert.Null(await FindAsync(before, absent, Patience));
        await next!.TrimAsync(0, long.MaxValue);
        await AssertUnknownAsync(absent, Patience);
        Assert.Equal(2, await _keys.CountStoredAsync()); // The head and the catalog.

        async Task AssertUnknownAsync(Guid call, TimeSpan patience) =>
            Assert.Equal(SqlCallException.Unknown, await StatusAsync(FindAsync(before, call, patience)));
    }

    [Fact]
    public async Task A_writer_that_stays_settles_a_call_that_holds_the_lock_waits_for_it_or_has_not_arrived()
    {
        await StartAsync(Patient with { IdleTransaction = 2 * Patience });
        var (before, holding, waiting, late) = (_writer.Head, Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid());
        await CallAsync(Body(null, "BEGIN IMMEDIATE", Insert), holding);
        var waiter = CallAsync(Body(null, Insert), waiting);
        foreach (var call in new[] { waiting, holding, late }) Assert.Null(await FindAsync(before, call, Patience, reachesWriter: true));
        Assert.Equal(SqlCallException.NotWriter, await StatusAsync(waiter));
        Assert.Equal(SqlCallException.NotCommitted, await StatusAsync(CallAsync(Body(null, Insert), late)));
        Assert.Equal("1 1", await RunAsync(Insert, Count));
    }

    [Fact]
    public async Task A_call_that_is_settled_between_its_commit_and_its_sync_gets_its_reply_from_the_log()
    {
        await StartAsync(Patient);
        var (before, id, held) = (_writer.Head, Guid.NewGuid(), HoldWritesAsync(areCommitted: false));
        var write = CallAsync(Body(null, Insert, Close), id);
        await held;
        var finding = FindAsync(before, id, Patience, reachesWriter: true);
        Assert.Equal(SqlCallException.Unknown, await StatusAsync(write));
        Assert.False(finding.IsCompleted);
        _resume.SetResult();
        Assert.Equal("1", JsonElement.Parse((await finding)!.Json.Span).Summary());
    }

    [Fact]
    public async Task A_large_transaction_that_outlasts_a_planned_move_leaves_nothing_and_cannot_commit()
    {
        await StartAsync(Patient, transactionTimeout: TimeSpan.Zero);
        const string large = "INSERT INTO t SELECT randomblob(3000000) FROM (VALUES(1), (2), (3))";
        string? baton = (await CallAsync(Body(null, Insert, "BEGIN", large))).Baton();
        await using var next = new TestDatabase(Log, reachesOthers: true);
        string path = (await next.TakeOverAsync()).Path;
        await _node!.UntilAsync(() => _node.WriterFolders is []);
        Assert.Equal(SqlCallException.Expired, await StatusAsync(CallAsync(Body(baton, "COMMIT"))));
        Assert.Equal(("1", "ok"), (Run(path, Count), Run(path, "PRAGMA integrity_check")));
    }

    [Fact]
    public async Task A_planned_move_lets_the_open_transaction_commit_and_turns_waiting_writers_away()
    {
        await StartAsync(Patient);
        string? baton = (await CallAsync(Body(null, "BEGIN IMMEDIATE", Insert))).Baton();
        var waiting = RunAsync("INSERT INTO t VALUES(2)");
        await using var next = new TestDatabase(Log, reachesOthers: true);
        var takeover = next.TakeOverAsync();
        await next.UntilAsync(() => _writer.IsReleasing);
        Assert.Equal("", (await CallAsync(Body(baton, "COMMIT", "INSERT INTO t VALUES(3)"))).Summary());
        Assert.Equal(SqlCallException.NotWriter, await StatusAsync(waiting));
        Assert.Equal("1,3", Run((await takeover).Path, "SELECT group_concat(v) FROM t"));
    }

    [Fact]
    public async Task Waiting_writes_leave_places_for_reads_and_each_commits_once()
    {
        await StartAsync(Patient with { Streams = 8 });
        string? baton = (await CallAsync(Body(null, "BEGIN IMMEDIATE"))).Baton();
        var writes = Enumerable.Range(0, 50).Select(i => RunAsync("BEGIN", $"INSERT INTO t VALUES({i})", "COMMIT")).ToList();
        Assert.Equal("0", await RunAsync(Count).WaitAsync(Patience / 2));
        Assert.DoesNotContain(writes, write => write.IsCompleted);
        await CallAsync(Body(baton, "COMMIT"));
        Assert.All(await Task.WhenAll(writes), Assert.Empty);
        Assert.Equal("50", await RunAsync(Count));
    }

    [Fact]
    public async Task The_transaction_of_a_client_that_has_left_during_its_query_ends_with_that_query()
    {
        await StartAsync(Patient with { Statement = 2 * Patience });
        using var leaves = new CancellationTokenSource();
        string? baton = (await CallAsync(Body(null, "BEGIN IMMEDIATE", Insert))).Baton();
        var slow = Task.Run(() => CallAsync(Body(baton, Endless + "SELECT max(i) FROM n"), aborted: leaves.Token));
        await RunAsync(Count);
        await leaves.CancelAsync();
        await ((Task)slow).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal("1", await RunAsync(Insert).WaitAsync(Patience / 2));
    }

    [Fact]
    public async Task A_long_query_after_a_commit_does_not_hold_up_the_next_writer()
    {
        await StartAsync(Patient with { Statement = 2 * Patience });
        using var leaves = new CancellationTokenSource();
        string? baton = (await CallAsync(Body(null, "BEGIN IMMEDIATE"))).Baton();
        var waiting = RunAsync(Insert);
        await RunAsync(Count);

        // The test may be on a thread for SQL by now, where a call would run its query before it returns.
        var slow = Task.Run(() => CallAsync(Body(baton, "COMMIT", Endless + "SELECT max(i) FROM n", Count), aborted: leaves.Token));
        Assert.Equal("1", await waiting.WaitAsync(Patience / 2));
        await leaves.CancelAsync();
        await Assert.ThrowsAsync<SqlCallException>(() => slow);
        Assert.Equal(0, _writer.Sql.Streams);
    }

    [Fact]
    public async Task An_abandoned_transaction_is_rolled_back_for_the_next_writer()
    {
        await StartAsync(Patient with { IdleTransaction = Short });
        string? baton = (await CallAsync(Body(null, "BEGIN IMMEDIATE", Insert))).Baton();
        Assert.Equal("1", await RunAsync(Insert));
        Assert.Equal(SqlCallException.Expired, await StatusAsync(CallAsync(Body(baton, "COMMIT"))));
    }

    [Fact]
    public async Task A_statement_that_reaches_its_time_commits_nothing_and_ends_its_transaction()
    {
        const string write = Endless + "INSERT INTO t SELECT i FROM n WHERE i < 5";
        await StartAsync(Patient with { Statement = Short });
        Assert.Equal(
            "STATEMENT_TIMEOUT STATEMENT_TIMEOUT STATEMENT_TIMEOUT STREAM_CLOSED",
            await RunAsync(Endless + "SELECT max(i) FROM n", write, "BEGIN", write, Insert));
        Assert.Equal("0", Run(_writer.Path, Count));
    }

    [Fact]
    public async Task A_result_beyond_its_limit_is_refused_and_commits_nothing_and_a_stream_waits_for_a_place()
    {
        const string write = "INSERT INTO t VALUES(1), (2), (3) RETURNING zeroblob(30000)";
        await StartAsync(Patient with { ReplyBytes = 64 << 10, Streams = 1 });
        Assert.Equal(
            "RESPONSE_TOO_LARGE SQLITE_TOOBIG RESPONSE_TOO_LARGE RESPONSE_TOO_LARGE STREAM_CLOSED",
            await RunAsync(Endless + "SELECT i FROM n", "SELECT randomblob(1e9)", write, "BEGIN", write, "COMMIT"));
        string? baton = (await CallAsync(Body(null, "BEGIN", Count))).Baton();
        var waiting = RunAsync(Count);
        Assert.Equal(SqlCallException.NotCommitted, await StatusAsync(CallAsync("""{"session":{"wait_ms":1},"requests":[]}""")));
        Assert.False(waiting.IsCompleted);
        await CallAsync(Body(baton, "ROLLBACK"));
        Assert.Equal("0", await waiting);
    }

    [Fact]
    public async Task An_idle_stream_has_no_place_and_keeps_its_state_on_the_next_writer()
    {
        await StartAsync(Patient with { Streams = 1 });
        string? temporary = (await CallAsync(Body(null, "CREATE TEMP TABLE s(v)"))).Baton();
        string? baton = (await CallAsync(Body(null, "PRAGMA foreign_keys = 0", "PRAGMA cache_size = 7", Insert))).Baton();
        Assert.Equal(0, _writer.Sql.Streams);
        Assert.Equal(SqlCallException.Expired, await StatusAsync(CallAsync(Body(temporary, Count))));
        await using var next = new TestDatabase(Log);
        _writer = await next.TakeOverAsync();
        string[] questions = ["PRAGMA foreign_keys", "PRAGMA cache_size", "SELECT last_insert_rowid(), changes(), total_changes()"];
        Assert.Equal("0 7 1 1 1", (await CallAsync(Body(baton, questions))).Summary());
        string golden = File.ReadAllText(Repository.Path("tests", "fixtures", "sql-v1", "baton"));
        Assert.Equal("0 7 3 2 5", (await CallAsync(Body(golden, questions))).Summary());
        string other = new StreamState { Settings = { ["writable_schema"] = 1 } }.ToBaton();
        Assert.Equal(SqlCallException.Expired, await StatusAsync(CallAsync(Body(other, Count))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_next_writer_refuses_a_resting_baton_exactly_if_its_request_has_committed(bool isCommitted)
    {
        await StartAsync(Patient);
        string? baton = (await CallAsync(Body(null, Count))).Baton();
        var held = HoldWritesAsync(isCommitted);
        var write = CallAsync(Body(baton, "INSERT INTO t VALUES(NULL)"));
        await held;
        await using var next = new TestDatabase(Log);
        _writer = await next.TakeOverAsync();
        Assert.Equal(SqlCallException.Unknown, await StatusAsync(write));

        var repeated = CallAsync(Body(baton, "INSERT INTO t VALUES(NULL)"));
        if (isCommitted) Assert.Equal(SqlCallException.Expired, await StatusAsync(repeated));
        else await repeated;
        Assert.Equal("1", await RunAsync(Count));
    }

    [Fact]
    public async Task Later_writers_refuse_a_resting_baton_that_has_begun_a_transaction_whose_reply_was_missed()
    {
        await StartAsync(Patient);
        string? missed = (await CallAsync(Body(null, Count))).Baton(), baton = (await CallAsync(Body(null, Count))).Baton();
        await CallAsync(Body(missed, "BEGIN"));
        await using TestDatabase second = new(Log), third = new(Log);
        _writer = await second.TakeOverAsync();
        foreach (string sql in (string[])["BEGIN IMMEDIATE", "COMMIT", "BEGIN", "COMMIT", "BEGIN", "COMMIT"])
            baton = (await CallAsync(Body(baton, sql))).Baton();
        Assert.Equal(2, (await Log.ReadBatonsAsync(default)).Length);
        _writer = await third.TakeOverAsync();
        Assert.Equal(SqlCallException.Expired, await StatusAsync(CallAsync(Body(missed, Insert))));
        Assert.Equal("0", (await CallAsync(Body(baton, Count))).Summary());
    }

    [Fact]
    public async Task Later_writers_generate_no_key_again_that_a_client_has_seen()
    {
        const string Add = "INSERT INTO k DEFAULT VALUES RETURNING id";
        await StartAsync(Patient);
        await RunAsync("CREATE TABLE k(id INTEGER PRIMARY KEY AUTOINCREMENT, CONSTRAINT \"Rules of PostgreSql\" CHECK (1))");
        Assert.Equal("1", (await CallAsync(Body(null, "BEGIN", Add, "ROLLBACK", Close))).Summary());
        _writer.Release(Patience);
        await _node!.DisposeAsync();
        _node = null;

        // A release leaves no gap.
        await using TestDatabase second = new(Log), third = new(Log), fourth = new(Log);
        _writer = await second.TakeOverAsync();
        const string Many = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500) INSERT INTO k SELECT NULL FROM n";
        Assert.Equal("2 502", (await CallAsync(Body(null, "BEGIN", Add, Many, "SELECT max(id) FROM k"))).Summary());

        // Both writers are replaced in the middle of a transaction.
        _writer = await third.TakeOverAsync();
        Assert.Equal($"{503 + ReservedKeys.BlockKeys}", (await CallAsync(Body(null, "BEGIN", Add))).Summary());
        _writer = await fourth.TakeOverAsync();
        Assert.Equal($"{504 + (2 * ReservedKeys.BlockKeys)}", await RunAsync(Add));

        // Raising a counter does not change last_insert_rowid().
        const string Refer = "INSERT INTO t VALUES(last_insert_rowid()) RETURNING v";
        Assert.Equal("705 705", (await CallAsync(Body(null, "BEGIN", Add, "ROLLBACK", Refer, Close))).Summary());
    }

    [Theory]
    [InlineData(false, "2")]
    [InlineData(true, "SNAPSHOT_LOST")]
    public async Task A_readers_snapshot_goes_on_with_the_next_writer_unless_another_has_committed(bool anotherCommits, string expected)
    {
        await StartAsync(Patient);
        var first = await HoldAsync(null, Insert);
        if (anotherCommits) await RunAsync("INSERT INTO t VALUES(7)");
        await _writer.SyncAsync();
        await using var next = new TestDatabase(Log);
        _writer = await next.TakeOverAsync();
        var second = await HoldAsync(first.GetProperty("snapshot").GetString(), "INSERT INTO t VALUES(2)");
        Assert.Equal(expected, anotherCommits ? second.Summary() : second.Summary() + await RunAsync(Count));

        Task<JsonElement> HoldAsync(string? snapshot, string sql) => CallAsync(JsonSerializer.Serialize(new
        {
            session = new { holds = true, snapshot },
            requests = new[] { new { type = "execute", stmt = new { sql, want_rows = false } } },
        }));
    }

    [Fact]
    public async Task A_page_that_no_replica_has_is_a_definite_error_and_an_alarm_until_it_is_repaired()
    {
        await StartAsync(Patient);
        await RunAsync("INSERT INTO t VALUES(randomblob(50000))");
        var keys = new ObservedKeys(_shards.Backend.Router)
        {
            OnRead = bytes => bytes >= 50_000 ? throw PageLogException.Damaged(0) : Task.CompletedTask,
        };
        await Interlocked.Exchange(ref _node, null)!.DisposeAsync();
        await using var next = new TestDatabase(new PageLog(keys, Log.Name), vacancyTimeout: TimeSpan.Zero);
        next.Lead();
        await next.UntilAsync(() => next.Database.Loss is not null && next.Database.Problem?.Contains("has it intact") == true);
        var error = SqlEndpoint.NoWriter(next.Database);
        Assert.Equal("DATABASE_DAMAGED", error.Code);
        Assert.StartsWith("SQLite database app: a stored page is damaged", error.Message);
        keys.OnRead = null;
        await next.TakeOverAsync();
        Assert.Null(next.Database.Loss);
    }

    [Fact]
    public async Task A_statement_that_changes_nothing_is_confirmed_as_a_write_and_a_query_as_a_read()
    {
        await StartAsync(Patient);
        int before = _keys.WriteConfirmations;
        await RunAsync("SELECT count(*) FROM t");
        Assert.Equal(before, _keys.WriteConfirmations);
        await RunAsync("DELETE FROM t WHERE 0");
        Assert.Equal(before + 1, _keys.WriteConfirmations);
    }

    [Fact]
    public async Task A_function_that_could_outlast_the_limit_is_refused()
    {
        const string text = "printf('%.9000000c', 'a')", part = "printf('%.900000cb', 'a')", pattern = "printf('%%%.40000cb', 'a')";
        await StartAsync(Patient);
        string[] calls = [$"instr({text}, {part})", $"replace({text}, {part}, '')", $"ltrim({text}, {part})", $"{text} LIKE {pattern}"];
        foreach (string call in calls) Assert.Equal("SQLITE_TOOBIG", await RunAsync($"SELECT {call}"));
        Assert.Equal("1", await RunAsync($"SELECT 'x' || {pattern} LIKE {pattern}"));
    }

    [Theory]
    [Trait("Tier", "2")]
    [InlineData(true, "STATEMENT_TIMEOUT")]
    [InlineData(false, "SQLITE_NOMEM")]
    public async Task A_compilation_or_a_row_without_a_loop_ends_at_its_limit(bool limitsTime, string code)
    {
        await StartAsync(limitsTime ? Patient with { Statement = Short } : Patient with { MemoryBytes = 64 << 20 });
        var doubling = Enumerable.Range(1, 23).Select(i => $"c{i} AS (SELECT 1 FROM c{i - 1} a, c{i - 1} b)");
        Assert.Equal(code, await RunAsync($"WITH c0 AS (SELECT 1), {string.Join(',', doubling)} SELECT * FROM c23"));
        string large = string.Join(',', Enumerable.Repeat("randomblob(5e6)", 500));
        Assert.Equal(code, await RunAsync($"INSERT INTO t SELECT length(max({large}))"));
        Assert.Equal("0", Run(_writer.Path, Count));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_function_that_cannot_be_stopped_reports_the_limit_when_it_returns_and_commits_nothing()
    {
        await StartAsync(Patient with { Statement = Short });
        string wide = JsonSerializer.Serialize(Enumerable.Range(0, 20_000).ToDictionary(i => i));
        Assert.Equal("STATEMENT_TIMEOUT", await RunAsync($"INSERT INTO t VALUES(json_patch('{wide}', '{wide}') IS NULL)"));
        Assert.Equal("0", Run(_writer.Path, Count));
    }

    [Fact]
    public async Task Writers_get_their_turns_in_order()
    {
        var turn = new WriteTurn();
        Assert.True(await turn.TryTakeAsync(Patience, default));
        Assert.False(await turn.TryTakeAsync(TimeSpan.Zero, default));
        var waiting = new Queue<Task<bool>>(Enumerable.Range(0, 200).Select(_ => turn.TryTakeAsync(Patience, default).AsTask()));
        while (waiting.Count > 0)
        {
            Assert.DoesNotContain(waiting, one => one.IsCompleted);
            turn.Release();
            Assert.True(await waiting.Dequeue());
        }
    }

    [Fact]
    public async Task A_creation_first_finishes_a_deletion_that_was_interrupted()
    {
        var (catalog, node) = (new DatabaseCatalog(Log.Keys), Guid.NewGuid());
        await StartAsync(Patient);
        Assert.False(await catalog.CreateAsync("app", Log, node, default));
        var old = (await catalog.ReadAsync(local: false, default)).Databases["app"];
        await catalog.MarkDeletedAsync("app", old, default);
        Assert.True(await catalog.CreateAsync("app", Log, node, default));
        await Assert.ThrowsAsync<SqlCallException>(() => RunAsync(Insert));
        Assert.Equal(0, (await Log.ReadHeadAsync(default)).Bytes);

        await catalog.MarkDeletedAsync("app", old, default);
        Assert.NotNull((await catalog.ReadAsync(local: false, default)).IdOf("app"));
    }

    [Fact]
    public void The_golden_note_and_catalog_are_read()
    {
        static byte[] Golden(string name) => File.ReadAllBytes(Repository.Path("tests", "fixtures", "sql-v1", name));
        Assert.Equal("{}"u8.ToArray(), Receipts.Find(Golden("note"), new("00010203-0405-0607-0809-0a0b0c0d0e0f"))!.Value.Reply.ToArray());
        Assert.Null(Receipts.Find(Golden("note"), Guid.Empty));
        var catalog = DatabaseCatalog.Parse(Golden("catalog"));
        Assert.Equal((3L, "0123456789abcdef", true), (catalog.Revision, catalog.IdOf("App"), catalog.IsDeleting("old")));
    }

    private static async Task<int> StatusAsync(Task call) => (await Assert.ThrowsAsync<SqlCallException>(() => call)).Status;

    private async Task<SqlReply?> FindAsync(PageLogHead before, Guid call, TimeSpan patience, bool reachesWriter = false)
    {
        using var follower = TestHost.Watch().Follow(Log, () => _shards.Backend.Directory[0], TimeSpan.Zero);
        return await LostReply.FindAsync(follower, before, call, SettleAsync, patience, default);

        async Task SettleAsync(CancellationToken cancellation)
        {
            if (!reachesWriter) throw new SqlCallException(SqlCallException.NotWriter, "there is no link");
            using var memory = new MemoryLease(MemoryBudget.OfProcess);
            await _writer.Sql.RunAsync(new SqlCall(call, User, Body: default) { Settles = true }, memory, cancellation);
        }
    }

    private async Task StartAsync(SqlLimits limits, TimeSpan? transactionTimeout = null)
    {
        _keys = new ObservedKeys(_shards.Backend.Router);
        _node = new TestDatabase(new PageLog(_keys, Log.Name), OnRequest with { Limits = limits }, transactionTimeout: transactionTimeout);
        _writer = await _node.TakeOverAsync();
        Assert.Equal("", await RunAsync("CREATE TABLE t(v UNIQUE)"));
    }

    /// <summary>Completes when the writer waits for the reply to an append.</summary>
    private Task HoldWritesAsync(bool areCommitted)
    {
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _keys.OnWrite = async send =>
        {
            if (areCommitted) await send();
            held.TrySetResult();
            await _resume.Task;
            return await send();
        };
        return held.Task.WaitAsync(Patience);
    }

    private async Task<string> RunAsync(params string[] requests) => (await CallAsync(Body(null, [.. requests, Close]))).Summary();

    private async Task<JsonElement> CallAsync(string body, Guid? id = null, CancellationToken aborted = default)
    {
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        var call = new SqlCall(id ?? Guid.NewGuid(), User, Encoding.UTF8.GetBytes(body));
        return JsonElement.Parse((await _writer.Sql.RunAsync(call, memory, aborted)).Json.Span);
    }
}
