using System.Text;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Tests.PageLogHosting;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Capture;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;

namespace Cluster.Server.Tests.Sqlite.Sql;

public sealed class SeenKeyTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Create = "CREATE TABLE k(id INTEGER PRIMARY KEY AUTOINCREMENT, CONSTRAINT \"Rules of PostgreSql\" CHECK (1))";
    private const string Add = "INSERT INTO k DEFAULT VALUES RETURNING id";

    private readonly LiveShards _shards = new(1);
    private TestDatabase _node = null!;
    private DatabaseWriter _writer = null!;

    private PageLog Log => DatabaseContext.LogOf(_shards.Backend.Router, "app");

    public async Task InitializeAsync()
    {
        _node = new(Log);
        _writer = await _node.TakeOverAsync();
        Assert.Equal("", await RunAsync(Create, "CREATE TABLE t(v)"));
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _shards.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_first_write_of_a_deferred_transaction_takes_no_snapshot_without_the_lock(bool hasCounters)
    {
        var limits = SqlLimits.Default with { Wait = TimeSpan.FromSeconds(1), IdleTransaction = TimeSpan.FromMinutes(1) };
        await using TestDatabase impatient = new(Log, TestDatabase.OnRequest with { Limits = limits });
        _writer = await impatient.TakeOverAsync();
        string[] removal = ["DROP TABLE k", "VACUUM", "BEGIN", Create, Add, "ROLLBACK"];
        Assert.Equal("1", await RunAsync(hasCounters ? ["BEGIN", Add, "COMMIT"] : removal));
        Assert.Equal(hasCounters ? "1" : "0", await RunAsync("SELECT count(*) FROM sqlite_master WHERE name = 'sqlite_sequence'"));
        string write = hasCounters ? Add : "INSERT INTO t VALUES(2) RETURNING v";
        using var other = SqliteConnection.OpenWal(_writer.Path, TimeSpan.FromSeconds(10), hasMutex: false, runsQueries: true);
        other.Execute("PRAGMA wal_autocheckpoint=0");
        other.Execute("BEGIN IMMEDIATE");
        other.Execute("INSERT INTO t VALUES(1)");
        var locked = await SendAsync(Body(null, "BEGIN", write));
        Assert.Equal("SQLITE_BUSY", locked.Summary());

        // The commit outdates a snapshot that the waiting write has taken, as the reset of the WAL does.
        other.Execute("COMMIT");
        Assert.Equal("2", (await SendAsync(Body(locked.Baton(), write, "COMMIT", Close))).Summary());
    }

    [Fact]
    public async Task Raising_a_counter_is_not_counted_as_a_change()
    {
        const string Count = "INSERT INTO t VALUES(changes() || '/' || total_changes()) RETURNING v";
        Assert.Equal("1", await RunAsync("BEGIN", Add, "ROLLBACK"));
        Assert.Equal("0/0 1", await RunAsync(Count, "SELECT total_changes()"));
    }

    [Theory]
    [InlineData("DROP TABLE k")]
    [InlineData("ALTER TABLE k RENAME TO other")]
    [InlineData("DELETE FROM sqlite_sequence")]
    public async Task A_counter_that_is_removed_without_a_commit_is_kept(string removal)
    {
        Assert.Equal("1", await RunAsync("BEGIN", Add, removal, "ROLLBACK"));
        Assert.Equal("2", await RunAsync("BEGIN", Add, removal));
        Assert.Equal("3", await RunAsync("BEGIN", "SAVEPOINT a", Add, removal, "ROLLBACK TO a", "COMMIT"));
        Assert.Equal("4", await RunAsync(Add));
    }

    [Fact]
    public async Task A_dry_run_shows_no_key_and_uses_up_none()
    {
        Assert.Equal("", await RunAsync($$$"""{"type": "change", "stmt": {"sql": "{{{Add}}}"}}"""));
        Assert.Equal("1", await RunAsync(Add));
    }

    [Fact]
    public async Task A_committed_transaction_can_begin_the_keys_anew()
    {
        Assert.Equal("1 2 1", await RunAsync("BEGIN", Add, Add, "DROP TABLE k", Create, Add, "COMMIT"));
        Assert.Equal("2", await RunAsync("BEGIN", Add, "DELETE FROM k", "DELETE FROM sqlite_sequence", "COMMIT"));
        Assert.Equal("1", await RunAsync(Add));
    }

    [Fact]
    public async Task The_import_of_an_earlier_state_frees_no_key()
    {
        using var folder = new TemporaryFolder();
        string path = Path.Combine(folder.Path, "earlier.db");
        using (var source = SqliteConnection.OpenWal(_writer.Path, TimeSpan.FromSeconds(10), hasMutex: false, runsQueries: true))
            source.Execute($"VACUUM INTO '{path}'");
        string upload = JsonSerializer.Serialize(new { type = "upload", part = await File.ReadAllBytesAsync(path) });
        string[] import = [upload, """{"type": "import", "replaces": true}"""];
        Assert.Equal("1 2", await RunAsync(Add, Add));
        Assert.Equal("", await CallAsync(import));
        Assert.Equal("0 3", await RunAsync("SELECT count(*) FROM k", Add));

        Assert.Equal("", await CallAsync(import));
        await using TestDatabase next = new(Log);
        _writer = await next.TakeOverAsync();
        Assert.Equal($"0 {3 + ReservedKeys.BlockKeys}", await RunAsync("SELECT count(*) FROM k", Add));
    }

    private Task<string> RunAsync(params string[] requests) => CallAsync([.. requests, Close]);

    private async Task<string> CallAsync(string[] requests) => (await SendAsync(Body(null, requests))).Summary();

    private async Task<JsonElement> SendAsync(string body)
    {
        using var memory = new MemoryLease(MemoryBudget.OfProcess);
        var call = new SqlCall(Guid.NewGuid(), new SqlUser("user", MayWrite: true), Encoding.UTF8.GetBytes(body));
        return JsonElement.Parse((await _writer.Sql.RunAsync(call, memory, default)).Json.Span);
    }
}
