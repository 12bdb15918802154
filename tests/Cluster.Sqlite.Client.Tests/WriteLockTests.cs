using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class WriteLockTests(TestNode node)
{
    private const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";
    private const string Insert = "INSERT INTO t VALUES(1)", Count = "SELECT count(*) FROM t";

    private readonly string _database = node.NewDatabase() + ";Local Reads=false";

    [Theory]
    [InlineData("SELECT max(i) FROM n", true)]
    [InlineData("SELECT max(i) FROM n", false)]
    [InlineData("INSERT INTO t SELECT i FROM n WHERE i < 0", true)]
    public async Task Cancelling_interrupts_the_statement_and_frees_the_lock(string statement, bool isAsync)
    {
        using var relay = new Relay(node.Address);
        using ClusterSqliteConnection db = TestNode.Open(_database + relay.Setting), next = TestNode.Open(_database);
        db.Execute($"CREATE TABLE t(v); BEGIN IMMEDIATE; {Insert}");
        using var command = new ClusterSqliteCommand(Endless + statement, db);
        int before = relay.Pipelines;
        var running = isAsync ? command.ExecuteNonQueryAsync() : Task.Run(command.ExecuteNonQuery);
        await TestNode.UntilAsync(() => relay.Pipelines > before);
        command.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        // The writer's idle limit would take 10 s.
        Assert.Equal(1, await next.ExecuteScalarAsync<int>($"{Insert}; {Count}", commandTimeout: 8));
        Assert.True(Assert.Throws<ClusterSqliteException>(() => db.Execute("COMMIT")).IsTransient);
    }

    [Fact]
    public async Task Transactions_that_wait_in_the_process_can_be_cancelled_or_time_out_and_the_others_commit()
    {
        using var holder = TestNode.Open(_database);
        holder.Execute("CREATE TABLE t(v); BEGIN IMMEDIATE");
        using var cancellation = new CancellationTokenSource();
        var patient = Enumerable.Range(0, 10).Select(_ => WriteAsync(90, default)).ToList();
        var cancelled = Enumerable.Range(0, 10).Select(_ => WriteAsync(90, cancellation.Token)).ToList();
        Assert.Equal(5, (await Assert.ThrowsAsync<ClusterSqliteException>(() => WriteAsync(1, default))).SqliteErrorCode);
        await cancellation.CancelAsync();
        foreach (var write in cancelled) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => write);
        holder.Execute("COMMIT");
        await Task.WhenAll(patient);
        Assert.Equal(10, holder.ExecuteScalar<int>(Count));

        async Task WriteAsync(int seconds, CancellationToken token)
        {
            await using var db = TestNode.Open(_database);
            db.DefaultTimeout = seconds;
            await using var transaction = await db.BeginTransactionAsync(token);
            await db.ExecuteAsync(Insert, transaction: transaction);
            await transaction.CommitAsync(token);
        }
    }

    [Fact]
    public async Task A_holders_call_does_not_end_while_its_caller_may_be_beginning_to_await_it() => await Task.Run(async () =>
    {
        await using var db = TestNode.Open(_database);
        using var other = TestNode.Open(_database);
        db.Execute("CREATE TABLE t(v)");
        var transaction = await db.BeginTransactionAsync();
        while (Thread.CurrentThread.IsThreadPoolThread) await db.ExecuteAsync(Count, transaction: transaction);
        for (int round = 0; round < 3; round++)
        {
            // The reply arrives during this work, after which the runtime could still send the caller to its pool.
            var clock = Stopwatch.StartNew();
            var write = db.ExecuteAsync(Insert, transaction: transaction);
            while (clock.ElapsedMilliseconds < 100) Thread.SpinWait(1000);
            Assert.True(!write.IsCompleted || clock.ElapsedMilliseconds >= 1000);
            await write;
            Assert.False(Thread.CurrentThread.IsThreadPoolThread);
        }

        await transaction.CommitAsync();
        Assert.Equal(3, other.ExecuteScalar<int>(Count));
    });

    [Fact]
    [Trait("Tier", "2")] // It waits for the writer's idle limit.
    public async Task A_holder_keeps_its_lock_and_commits_while_no_thread_of_the_pool_is_free_and_a_dropped_one_lets_go()
    {
        var start = new ProcessStartInfo("dotnet", [typeof(Program).Assembly.Location, nameof(Starve), _database])
        {
            RedirectStandardError = true,
            Environment = { ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "2", ["DOTNET_ThreadPool_ForceMaxWorkerThreads"] = "2" },
        };
        using var child = Process.Start(start)!;
        string errors = await child.StandardError.ReadToEndAsync();
        await child.WaitForExitAsync();
        Assert.True(child.ExitCode == 0, errors);
    }

    /// <summary>In a process of its own. Synchronous transactions take all threads of the pool, and wait for an asynchronous one.</summary>
    internal static void Starve(string database)
    {
        using var db = TestNode.Open(database);
        db.Execute("CREATE TABLE t(v)");
        ThreadPool.GetMaxThreads(out int threads, out _);
        Assert.Equal(2, threads);

        Assert.True(HoldAsync().Wait(TestNode.Patience));
        Assert.Equal(3 + 20, db.ExecuteScalar<int>(Count));

        Drop(database);
        GC.Collect();
        Assert.Equal(1, db.Execute(Insert));

        void Write()
        {
            using var writer = TestNode.Open(database);
            writer.Execute("BEGIN IMMEDIATE");
            writer.Execute($"{Insert}; COMMIT");
        }

        async Task HoldAsync()
        {
            using var holder = TestNode.Open(database);
            var transaction = await holder.BeginTransactionAsync();
            var waiting = Enumerable.Range(0, 20).Select(_ => Task.Run(Write)).ToArray();
            Thread.Sleep(TimeSpan.FromSeconds(12));

            // Another name of the node shares no connection, so a query and a lane must open theirs now.
            using (var reader = TestNode.Open($"{database.Replace("127.0.0.1", "localhost")};Local Reads=true"))
            {
                Assert.Equal(0, reader.ExecuteScalar<int>(Count));
                reader.Execute("BEGIN; CREATE TEMP TABLE s(v)");
                reader.Execute("COMMIT");
            }

            for (int row = 0; row < 3; row++) await holder.ExecuteAsync(Insert, transaction: transaction);
            await transaction.CommitAsync();
            await Task.WhenAll(waiting);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Drop(string database) => TestNode.Open(database).BeginTransaction();
}
