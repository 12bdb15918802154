using Cluster.Server.Sqlite;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;
using Cluster.Sqlite.Capture;
using Xunit;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.Sqlite;

public sealed class ClusterDatabaseTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Table = "CREATE TABLE t(v)";
    private const string LargeInsert = "INSERT INTO t SELECT randomblob(700000) FROM (VALUES(1), (2), (3))";
    private const string Count = "SELECT count(*) FROM t";
    private const string Values = "SELECT group_concat(v) FROM t";

    private readonly LiveShards _shards = new(1);

    private PageLog Log => DatabaseContext.LogOf(_shards.Backend.Router, "app");

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _shards.DisposeAsync();

    [Fact]
    public async Task A_deposed_writer_acknowledges_no_later_commit_and_its_file_is_deleted()
    {
        await using TestDatabase first = new(Log), second = new(Log);
        var deposed = await first.TakeOverAsync();
        Run(deposed.Path, Table, "INSERT INTO t VALUES('acked')");
        await deposed.SyncAsync();
        Run(deposed.Path, "INSERT INTO t VALUES('tail')");

        var writer = await second.TakeOverAsync();
        Assert.Null(await deposed.SyncAsync());
        await first.UntilAsync(() => first.WriterFolders is []);
        Run(writer.Path, "INSERT INTO t VALUES('new')");
        Assert.Equal("acked,new", await first.QueryReplicaAsync(await writer.SyncAsync(), Values));
    }

    [Fact]
    public async Task Transactions_that_share_a_sync_leave_steps_which_go_with_the_entries()
    {
        await using (var node = new TestDatabase(Log))
        {
            var writer = await node.TakeOverAsync();
            Run(writer.Path, Table, LargeInsert, "INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(2)", "INSERT INTO t VALUES(3)");
            Assert.Equal("6", await node.QueryReplicaAsync(await writer.SyncAsync(), Count));
        }

        var head = await Log.ReadHeadAsync(default);
        Assert.NotEmpty(EntrySteps.Read(await StepsAsync()));
        using var next = await PageLogWriter.TryAcquireAsync(Log, Guid.NewGuid(), head.Generation, default);
        await next!.TrimAsync(level: 0, through: 1);
        Assert.Null(await StepsAsync());

        async Task<byte[]?> StepsAsync() => (await Log.Keys.GetAsync([PageLogFormat.StepsKey(Log.Name)], local: false))[0];
    }

    /// <summary>A clock that follows a faster peer rises by only one microsecond for each record, however long the writer waits.</summary>
    [Fact]
    public async Task Steps_get_their_microseconds_also_while_a_peers_clock_is_ahead()
    {
        var clock = Log.Clock!;
        using var writer = await PageLogWriter.TryAcquireAsync(Log, Guid.NewGuid(), 0, default);
        clock.Observe(clock.Now + clock.SkewMax / 2);
        long before = clock.Next();
        byte[][] steps = [.. Enumerable.Repeat<byte[]>([1], EntrySteps.CountMax)];
        await writer!.AppendAsync(new(0, 1, 1, 1, DateTimeOffset.UnixEpoch), new MemoryStream([1]), note: null, steps, default);
        Assert.InRange(clock.Next(), before + steps.Length + 2, long.MaxValue);
    }

    [Fact]
    public async Task A_leadership_transfer_and_a_shutdown_lose_no_unacknowledged_transaction()
    {
        await using var first = new TestDatabase(Log, reachesOthers: true);
        var writer = await first.TakeOverAsync();
        Run(writer.Path, Table, "INSERT INTO t VALUES(1)");
        await using (var second = new TestDatabase(Log, reachesOthers: true))
            Run((await second.TakeOverAsync()).Path, "INSERT INTO t VALUES(2)");
        await first.UntilAsync(() => !File.Exists(writer.Path));
        Assert.Equal("1,2", Run((await first.TakeOverAsync()).Path, Values));
    }

    [Fact]
    public async Task A_young_leader_leaves_a_working_writer_alone_and_does_not_wait_for_one_whose_disk_hangs()
    {
        var keys = new ObservedKeys(_shards.Backend.Router);
        await using var first = new TestDatabase(new PageLog(keys, Log.Name));
        var writer = await first.TakeOverAsync();
        await using var young = new TestDatabase(Log, reachesOthers: true, leaderAge: 2 * Patience);
        young.Lead();
        Run(writer.Path, Table);
        string standby = Path.Combine(young.Root, "work", "standby.db");
        for (int round = 0; round < 3; round++)
        {
            // The step that updates the standby file also decides on the request.
            Run(writer.Path, "INSERT INTO t VALUES(randomblob(10000))");
            long before = new FileInfo(standby) is { Exists: true } file ? file.Length : 0;
            Assert.NotNull(await writer.SyncAsync());
            await young.UntilAsync(() => new FileInfo(standby) is { Exists: true } grown && grown.Length > before);
        }

        Assert.Equal((0, false), (await Log.ReadReleaseRequestAsync(default), writer.IsReleasing));

        keys.OnWrite = _ => new TaskCompletionSource<WatchedValue>().Task;
        young.OthersAreImpaired = true;
        Assert.Equal("3", Run((await young.TakeOverAsync()).Path, Count));
    }

    [Fact]
    public async Task A_working_writer_moves_to_a_leader_that_has_lasted()
    {
        var age = TimeSpan.FromMilliseconds(300);
        await using TestDatabase first = new(Log), second = new(Log, reachesOthers: true, leaderAge: age);
        await first.TakeOverAsync();
        var leading = System.Diagnostics.Stopwatch.StartNew();
        await second.TakeOverAsync();
        Assert.InRange(leading.Elapsed, age, Patience);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task A_takeover_between_the_parts_of_a_large_sync_shows_none_of_it(int stagedParts)
    {
        var keys = new ObservedKeys(_shards.Backend.Router);
        await using TestDatabase first = new(new PageLog(keys, Log.Name)), second = new(Log);
        var deposed = await first.TakeOverAsync();
        Run(deposed.Path, Table, "INSERT INTO t VALUES('acked')");
        await deposed.SyncAsync();
        var resume = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        keys.OnWrite = async send =>
        {
            if (deposed.Head.Levels[0].StagedParts == stagedParts) await resume.Task;
            return await send();
        };
        Run(deposed.Path, LargeInsert);
        var sync = deposed.SyncAsync();
        await first.UntilAsync(() => deposed.Head.Levels[0].StagedParts == stagedParts);

        var writer = await second.TakeOverAsync();
        Assert.Equal("1", Run(writer.Path, Count));

        // The new writer uses the same transaction id, and so the same keys as the delayed part.
        Run(writer.Path, LargeInsert, LargeInsert);
        long? position = await writer.SyncAsync();
        resume.SetResult();
        Assert.Null(await sync);
        Assert.Equal("7", await first.QueryReplicaAsync(position, Count));
        Assert.Empty(await ReplicaValidator.ValidateAsync(new PageLogStore(Log), readFiles: true));
    }

    [Fact]
    public async Task A_leadership_transfer_waits_for_a_large_sync_under_way()
    {
        var keys = new ObservedKeys(_shards.Backend.Router);
        await using TestDatabase first = new(new PageLog(keys, Log.Name)), second = new(Log, reachesOthers: true);
        var leaving = await first.TakeOverAsync();
        keys.OnWrite = async send =>
        {
            if (leaving.Head.Levels[0].StagedParts == 2) await first.UntilAsync(() => leaving.IsReleasing);
            return await send();
        };
        Run(leaving.Path, Table, LargeInsert);
        var sync = leaving.SyncAsync();
        await first.UntilAsync(() => leaving.Head.Levels[0].StagedParts == 2);

        var writer = await second.TakeOverAsync();
        Assert.Equal(writer.Head.Position, await sync);
        Assert.Equal(("3", "ok"), (Run(writer.Path, Count), Run(writer.Path, "PRAGMA integrity_check")));
    }

    [Fact]
    public async Task A_deposed_writer_does_not_acknowledge_a_statement_that_changed_no_page()
    {
        var keys = new ObservedKeys(_shards.Backend.Router);
        await using TestDatabase first = new(new PageLog(keys, Log.Name)), second = new(Log);
        var deposed = await first.TakeOverAsync();
        Run(deposed.Path, Table, "INSERT INTO t VALUES('locked')");
        await deposed.SyncAsync();
        Task<DatabaseWriter>? takeover = null;
        keys.OnConfirm = async send =>
        {
            await (takeover ??= second.TakeOverAsync());
            return await send();
        };
        Run(deposed.Path, "UPDATE t SET v = 'locked'");
        Assert.Null(await deposed.SyncAsync());
        await takeover!;
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_leader_that_loses_its_folder_creates_it_again_or_leaves_the_lease_to_another_node(bool canCreate)
    {
        await using var leader = new TestDatabase(Log, reachesOthers: true);
        var lost = await leader.TakeOverAsync();
        Run(lost.Path, Table, "INSERT INTO t VALUES('acked')");
        await leader.QueryReplicaAsync(await lost.SyncAsync(), Values);
        await using var other = new TestDatabase(Log, reachesOthers: true, vacancyTimeout: canCreate ? null : TimeSpan.Zero);
        leader.Lead();
        if (canCreate)
        {
            Directory.Move(leader.Root, leader.Root + ".lost");
        }
        else
        {
            Directory.CreateDirectory(Path.Combine(leader.Root, "work", "standby.db"));
            File.Delete(lost.Path);
        }

        Assert.Null(await lost.SyncAsync());
        var next = canCreate ? leader : other;
        await next.UntilAsync(() => next.Database.Writer is { IsEnding: false });
        Run(next.Database.Writer!.Path, "INSERT INTO t VALUES('new')");
        Assert.Equal("acked,new", await next.QueryReplicaAsync(await next.Database.Writer.SyncAsync(), Values));
    }

    [Fact]
    public async Task A_damaged_standby_file_is_rebuilt_before_it_becomes_the_writer_file()
    {
        await using var first = new TestDatabase(Log);
        var writer = await first.TakeOverAsync();
        Run(writer.Path, Table, "INSERT INTO t VALUES('1000')");
        await writer.SyncAsync();
        await using var second = new TestDatabase(Log);
        string standby = Path.Combine(second.Root, "work", "standby.db");
        await second.UntilAsync(() => new FileInfo(standby) is { Exists: true, Length: 8192 });
        using (var file = File.OpenHandle(standby, FileMode.Open, FileAccess.Write)) RandomAccess.Write(file, "9"u8, 8192 - 4);
        Assert.Equal("1000", Run((await second.TakeOverAsync()).Path, Values));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task The_replica_file_is_read_only_and_follows_during_a_read()
    {
        await using var node = new TestDatabase(Log);
        var writer = await node.TakeOverAsync();
        Run(writer.Path, Table);
        await node.QueryReplicaAsync(await writer.SyncAsync(), Count);
        Assert.False(new FileInfo(node.Database.ReplicaPath).UnixFileMode.HasFlag(UnixFileMode.UserWrite));
        using var reader = SqliteConnection.Open(node.Database.ReplicaPath, Patience);
        reader.BeginRead();
        Run(writer.Path, "INSERT INTO t VALUES(1)");
        Assert.Equal(("1", "0"), (await node.QueryReplicaAsync(await writer.SyncAsync(), Count), reader.Execute(Count)));
    }

    [Fact]
    public async Task A_replica_file_that_must_be_rewritten_names_its_open_connections_as_the_problem_and_follows_once_they_close()
    {
        await using var node = new TestDatabase(Log);
        File.WriteAllBytes(node.Database.ReplicaPath, []);
        Run(node.Database.ReplicaPath, "PRAGMA page_size=8192", "PRAGMA journal_mode=wal", Table, "INSERT INTO t VALUES('old')");
        using (var reader = SqliteConnection.Open(node.Database.ReplicaPath, Patience))
        {
            Assert.Equal("old", reader.Execute(Values));
            Run((await node.TakeOverAsync()).Path, Table, "INSERT INTO t VALUES('new')");
            await node.Database.Writer!.SyncAsync();
            await node.UntilAsync(() => node.Database.Problem?.Contains("close its connections", StringComparison.Ordinal) == true);
            Assert.Equal("old", reader.Execute(Values));
        }

        Assert.Equal("new", await node.QueryReplicaAsync(await node.Database.Writer.SyncAsync(), Values));
    }

    [Fact]
    public async Task A_file_that_is_copied_over_the_writer_file_ends_the_lease_and_changes_nothing()
    {
        await using TestDatabase first = new(Log), second = new(Log);
        var creator = await first.TakeOverAsync();
        Run(creator.Path, Table, "INSERT INTO t VALUES('acked')");
        await creator.SyncAsync();
        var overwritten = await second.TakeOverAsync();
        string other = overwritten.Path + ".other";
        File.WriteAllBytes(other, []);
        Run(other, "PRAGMA journal_mode=wal", Table, LargeInsert);
        File.WriteAllBytes(overwritten.Path, File.ReadAllBytes(other));
        Assert.Null(await overwritten.SyncAsync());
        await second.UntilAsync(() => !File.Exists(overwritten.Path));
        Assert.Equal("acked", Run((await second.TakeOverAsync()).Path, Values));
    }

    [Fact]
    public async Task A_sync_under_way_does_not_acknowledge_a_later_transaction()
    {
        var keys = new ObservedKeys(_shards.Backend.Router);
        await using var node = new TestDatabase(new PageLog(keys, Log.Name));
        var writer = await node.TakeOverAsync();
        Task<long?>? later = null;
        keys.OnWrite = send =>
        {
            keys.OnWrite = null;
            Run(writer.Path, "INSERT INTO t VALUES(1)");
            later = writer.SyncAsync();
            return send();
        };
        Run(writer.Path, Table);
        Assert.Equal(await writer.SyncAsync() + 1, await later!);
    }

    [Fact]
    public async Task A_deleted_writer_file_ends_the_lease_and_old_files_do_not_pile_up()
    {
        await using var node = new TestDatabase(Log);
        for (int round = 1; round <= 3; round++)
        {
            var writer = await node.TakeOverAsync();
            Run(writer.Path, "CREATE TABLE IF NOT EXISTS t(v)", $"INSERT INTO t VALUES({round})");
            await writer.SyncAsync();
            File.Delete(writer.Path + "-wal");
            Assert.Null(await writer.SyncAsync());
            await node.UntilAsync(() => !File.Exists(writer.Path));
        }

        Assert.Equal("1,2,3", Run((await node.TakeOverAsync()).Path, Values));
        Assert.Single(node.WriterFolders);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Compaction_bounds_the_log_while_a_reader_keeps_its_state()
    {
        const string digest = "SELECT hex(substr(v, 1, 8)) || hex(substr(v, -8)) FROM t";
        await using var node = new TestDatabase(Log, OnRequest with { CompactionInterval = TimeSpan.FromMilliseconds(20) });
        var writer = await node.TakeOverAsync();
        Run(writer.Path, Table, "INSERT INTO t VALUES('old')");
        await node.QueryReplicaAsync(await writer.SyncAsync(), Values);
        using (var reader = SqliteConnection.Open(node.Database.ReplicaPath, Patience))
        {
            reader.BeginRead();
            for (int round = 0; round < 16; round++)
            {
                Run(writer.Path, "UPDATE t SET v = randomblob(600000)", round % 5 == 0 ? "VACUUM" : "SELECT 1");
                await writer.SyncAsync();
                await node.UntilAsync(() => writer.Head.Levels[1].Last == writer.Head.Position);
            }

            await node.UntilAsync(() => writer.Head.Bytes < 8 << 20);
            Assert.Equal("old", reader.Execute(Values));
        }

        Assert.Equal(Run(writer.Path, digest), await node.QueryReplicaAsync(writer.Head.Position, digest));
        Assert.Equal("ok", Run(node.Database.ReplicaPath, "PRAGMA integrity_check"));
        await using var late = new TestDatabase(Log);
        Assert.Equal(Run(writer.Path, digest), Run((await late.TakeOverAsync()).Path, digest));
        Assert.Empty(await ReplicaValidator.ValidateAsync(new PageLogStore(Log), readFiles: true));
    }

    [Fact]
    public async Task A_holder_without_a_writer_gives_up_its_lease_on_request()
    {
        await using TestDatabase first = new(Log), second = new(Log, reachesOthers: true);
        var failed = await first.TakeOverAsync();
        File.Delete(failed.Path);
        Assert.Null(await failed.SyncAsync());
        Assert.Equal(failed.Head.Position, (await second.TakeOverAsync()).Head.Position);
    }
}
