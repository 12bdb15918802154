using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Cluster.Server.Sqlite.Sql;
using Microsoft.Win32.SafeHandles;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.ServedDatabase;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>Counts the work of commits that follow each other.</summary>
public sealed partial class CommitCostTests
{
    private const string Create = "CREATE TABLE t(v)", Insert = "INSERT INTO t VALUES(1)", Count = "SELECT count(*) FROM t";
    private const string CreateRuled = """
        CREATE TABLE k(id INTEGER PRIMARY KEY AUTOINCREMENT, price DECIMAL_TEXT COLLATE DECIMAL, note TEXT,
            CONSTRAINT "Rules of PostgreSql" CHECK (1))
        """;

    [Fact]
    [Trait("Platform", "Linux")]
    [Trait("Tier", "2")]
    public async Task A_thousand_equal_commits_open_no_file_and_compile_nothing()
    {
        await using var database = await StartAsync();
        Assert.Equal("", await database.RunAsync(Create));
        Assert.Equal("", await database.RunAsync(Insert));
        long questions = database.Writer.Sql.AuthorizerQuestions;
        using var watch = new OpenWatch(Path.GetDirectoryName(database.Writer.Path)!);
        for (int i = 0; i < 1000; i++) Assert.Equal("", await database.RunAsync(Insert));

        // The first checkpoint may open a connection, and a look at the files closes the WAL every 30 to 60 s.
        Assert.InRange(watch.TakeCount(), 0, 8);
        Assert.NotEqual(0, questions);
        Assert.Equal(questions, database.Writer.Sql.AuthorizerQuestions);

        database.Writer.LookAtFiles();
        await database.Writer.SyncAsync();
        await database.Writer.SyncAsync();
        Assert.Equal("1002", await database.RunAsync(Insert, Count));
        Assert.NotEqual(0, watch.TakeCount());
    }

    [Fact]
    public async Task Equal_transactions_with_decimals_json_and_generated_keys_compile_nothing()
    {
        string[] transaction =
        [
            "BEGIN", WithText("INSERT INTO k(price) VALUES(@a)", "1.50", isDecimal: true), "SAVEPOINT s",
            WithText("UPDATE k SET note = json_extract(@a, '$.note') WHERE id = 1", """{"note": "x"}"""), "RELEASE s", "COMMIT",
        ];
        await using var database = await StartAsync();
        Assert.Equal("", await database.RunAsync(CreateRuled));

        // Only the second has counters to raise.
        for (int i = 0; i < 2; i++) Assert.Equal("", await database.RunAsync(transaction));
        long questions = database.Writer.Sql.AuthorizerQuestions;
        for (int i = 0; i < 20; i++) Assert.Equal("", await database.RunAsync(transaction));
        Assert.NotEqual(0, questions);
        Assert.Equal(questions, database.Writer.Sql.AuthorizerQuestions);
        Assert.Equal("22 x", await database.RunAsync("SELECT max(id), max(note) FROM k"));
    }

    [Fact]
    public async Task The_thread_of_a_lone_call_makes_its_sync()
    {
        await using var database = await StartAsync();
        Assert.Equal("", await database.RunAsync(Create));
        ConcurrentQueue<string?> threads = [];
        database.Keys.OnWrite = send =>
        {
            threads.Enqueue(Thread.CurrentThread.Name);
            return send();
        };
        for (int i = 0; i < 50; i++) Assert.Equal("", await database.RunAsync(Insert));

        // A run that a timer has begun also serves the calls that arrive before its end.
        Assert.InRange(threads.Count(name => name == "sql"), 45, 50);
    }

    [Fact]
    public async Task A_call_can_be_given_up_while_its_thread_waits_for_the_quorum()
    {
        await using var database = await StartAsync();
        Assert.Equal("", await database.RunAsync(Create));
        TaskCompletionSource held = new(TaskCreationOptions.RunContinuationsAsynchronously), resumed = new();
        database.Keys.OnWrite = async send =>
        {
            held.TrySetResult();
            await resumed.Task;
            return await send();
        };
        using var abort = new CancellationTokenSource();
        var call = database.CallAsync(Hrana.Body(null, Insert), aborted: abort.Token);
        await held.Task.WaitAsync(Patience);
        await abort.CancelAsync();
        var error = await Assert.ThrowsAsync<SqlCallException>(() => call.WaitAsync(Patience));
        Assert.Equal(SqlCallException.Unknown, error.Status);
        resumed.SetResult();
        Assert.Equal("1", await database.RunAsync(Count));
    }

    [Fact]
    public async Task The_replica_file_gets_four_updates_a_second()
    {
        await using var database = await StartAsync();
        Assert.Equal("", await database.RunAsync(Create));
        var clock = Stopwatch.StartNew();
        HashSet<long> positions = [];
        while (positions.Count < 6)
        {
            Assert.Equal("", await database.RunAsync(Insert));
            positions.Add(database.Node.Database.ReplicaPosition);
            Assert.True(clock.Elapsed < Patience);
        }

        // Five updates have four pauses between them. The system's clock may lack 16 ms of each.
        Assert.InRange(clock.ElapsedMilliseconds, 4 * 234, long.MaxValue);
    }

    [Fact]
    public async Task A_reader_that_asks_does_not_wait_for_the_next_update_of_the_replica_file()
    {
        await using var database = await StartAsync(replicaInterval: TimeSpan.FromHours(1));
        var node = database.Node.Database;
        using var limit = new CancellationTokenSource(Patience);
        Assert.Equal("", await database.RunAsync(Create, Insert));
        await node.AwaitReplicaAsync(database.Writer.Head.Position, limit.Token);
        Assert.Equal("1", Run(node.ReplicaPath, Count));

        Assert.Equal("", await database.RunAsync(Insert));
        await database.Node.UntilAsync(() =>
        {
            node.Refresh();
            return node.ReplicaPosition == database.Writer.Head.Position;
        });

        Assert.Equal("", await database.RunAsync(Insert));
        await database.Node.UntilAsync(() => node.CheckReplica(database.Writer.Head));
        Assert.Equal("3", Run(node.ReplicaPath, Count));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1006, true)]
    [InlineData(1007, false)]
    public void A_small_note_is_not_compressed_and_is_read_like_any_other(int replyBytes, bool isPlain)
    {
        var receipt = new Receipt(Guid.NewGuid(), Enumerable.Repeat((byte)'x', replyBytes).ToArray());
        byte[] note = Receipts.WriteNote([], [receipt])!;
        Assert.Equal(isPlain, note.Length > replyBytes);
        var read = Assert.Single(Receipts.Read(note));
        Assert.Equal(receipt.Call, read.Call);
        Assert.Equal(receipt.Reply.ToArray(), read.Reply.ToArray());
    }

    /// <summary>Asks the kernel how often the files of a folder are opened.</summary>
    private sealed partial class OpenWatch : IDisposable
    {
        private const int NonBlocking = 0x800, CloseOnExec = 0x80000, Opened = 0x20, Closed = 0x18, HeaderBytes = 16;

        private readonly SafeFileHandle _events = new(Create(NonBlocking | CloseOnExec), ownsHandle: true);

        /// <summary>The kernel merges equal events that follow each other, so this also asks for the closings between them.</summary>
        public OpenWatch(string folder) => Assert.True(Add((int)_events.DangerousGetHandle(), folder, Opened | Closed) >= 0);

        public int TakeCount()
        {
            byte[] buffer = new byte[1 << 20];
            long length = Read((int)_events.DangerousGetHandle(), buffer, buffer.Length);
            int count = 0;
            for (int at = 0; at < length; at += HeaderBytes + BitConverter.ToInt32(buffer, at + 12))
                count += BitConverter.ToInt32(buffer, at + 4) == Opened ? 1 : 0;
            return count;
        }

        public void Dispose() => _events.Dispose();

        [LibraryImport("libc", EntryPoint = "inotify_init1")]
        private static partial int Create(int flags);

        [LibraryImport("libc", EntryPoint = "inotify_add_watch", StringMarshalling = StringMarshalling.Utf8)]
        private static partial int Add(int events, string path, int mask);

        [LibraryImport("libc", EntryPoint = "read")]
        private static partial nint Read(int events, [Out] byte[] buffer, nint length);
    }
}
