using System.Text;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Stores;
using Cluster.Sqlite.Tests.Formats;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Sqlite.SqliteRestoreProblem;
using static Cluster.Sqlite.Tests.PageHistory;

namespace Cluster.Sqlite.Tests;

public sealed class SqliteRestoreTests
{
    private const string Litestream = "ltx-v3-block";
    private const string Legacy = "litestream-v03";

    private static readonly byte[] Latest = Fixtures.Database(Litestream, new TxId(13));

    private readonly List<string> _warnings = [];

    [Fact]
    public async Task A_Litestream_replica_restores_byte_for_byte_at_every_TXID()
    {
        using var replica = new ReplicaFolder(Litestream);
        Assert.Empty(await ReplicaValidator.ValidateAsync(replica.Store, readFiles: true));
        var plan = await SqliteRestore.PlanAsync(replica.Store);
        Assert.Equal(["9:1-6", "3:1-12", "0:13-13"], plan.Files.Select(file => $"{file.Level}:{file.MinTxId.Value}-{file.MaxTxId.Value}"));
        var options = new SqliteRestoreOptions { IntegrityCheck = IntegrityCheck.Full };
        for (var id = TxId.First; id <= plan.TxId; id = id.Next)
            Assert.Equal(Fixtures.Database(Litestream, id), await replica.RestoreAsync(options with { TxId = id }));
        Assert.Equal([replica.Output], Directory.GetFiles(replica.Root));
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_sqlite3_tool_finds_a_merged_and_restored_database_sound_and_equal()
    {
        using var replica = new ReplicaFolder(Litestream);
        await new ReplicaCompactor(replica.Store).SnapshotAsync();
        await replica.RestoreAsync();
        var original = Path.Combine(replica.Root, "original.db");
        File.WriteAllBytes(original, Latest);
        Assert.Equal("ok\n", Encoding.UTF8.GetString(Tool.Run("sqlite3", [], replica.Output, "PRAGMA integrity_check")));
        Assert.Equal(Tool.Run("sqlite3", [], original, ".dump"), Tool.Run("sqlite3", [], replica.Output, ".dump"));
    }

    [Fact]
    public async Task A_replica_of_Litestream_03_restores_byte_for_byte_at_every_time()
    {
        using var replica = new ReplicaFolder(Legacy);
        foreach (var row in Fixtures.Table($"{Legacy}/expected.tsv"))
            Assert.Equal(Fixtures.Database(Legacy, row[1]), await replica.RestoreAsync(new() { Timestamp = Fixtures.Time(row[0]) }));
        Assert.Equal(Fixtures.Database(Legacy, "delete"), await replica.RestoreAsync());
        await replica.AssertRejectedAsync(NotAvailable, new() { Timestamp = Second(0) });
        await replica.AssertRejectedAsync(NotAvailable, new() { TxId = TxId.First });
    }

    [Theory]
    [InlineData("00000001_00001038.*", "missing WAL segment")]
    [InlineData("00000002_00000000.*", "missing WAL segment")]
    [InlineData("00000001_*", "missing WAL index")]
    public async Task A_gap_in_a_replica_of_Litestream_03_is_an_error(string pattern, string message)
    {
        using var replica = new ReplicaFolder(Legacy);
        Array.ForEach(Directory.GetFiles(replica.Root, pattern, SearchOption.AllDirectories), File.Delete);
        Assert.Contains(message, await replica.AssertRejectedAsync(Gap));
    }

    [Fact]
    public async Task Of_two_formats_the_one_with_the_later_state_is_restored()
    {
        using var replica = new ReplicaFolder(Legacy);
        Fixtures.CopyReplica(Litestream, replica.Store.Address);
        Assert.Equal(Fixtures.Database(Legacy, "delete"), await replica.RestoreAsync());
        Assert.Equal(Latest, await replica.RestoreAsync(new() { Timestamp = Fixtures.Time("2026-11-21T05:07:00Z") }));
        Assert.Equal(Latest, await replica.RestoreAsync(new() { TxId = new(13) }));
    }

    [Fact]
    public async Task Copying_a_replica_does_not_make_its_files_of_the_old_format_the_latest()
    {
        using var replica = new ReplicaFolder(Legacy);
        Fixtures.CopyReplica(Litestream, replica.Store.Address);
        var copiedAt = Fixtures.Time("2027-06-01T00:00:00Z").UtcDateTime;
        foreach (var path in Directory.GetFiles(replica.Root, "*", SearchOption.AllDirectories))
            File.SetLastWriteTimeUtc(path, copiedAt.AddMinutes(Path.GetExtension(path) == ".ltx" ? 0 : 1));
        Assert.Equal(Latest, await replica.RestoreAsync());
    }

    [Fact]
    public async Task A_timestamp_gives_the_state_before_it_even_if_file_times_were_lost()
    {
        using var replica = new ReplicaFolder();
        var history = new PageHistory(1, checksums: true);
        await history.WriteAsync(replica.Store, 12);
        await new ReplicaCompactor(replica.Store).CompactAsync(1);
        foreach (var path in Directory.GetFiles(replica.Root, "*.ltx", SearchOption.AllDirectories))
            File.SetLastWriteTimeUtc(path, Second(1000).UtcDateTime);
        Assert.Equal(history.At(new(9)), await replica.RestoreAsync(new() { Timestamp = Second(10) }));
        Assert.Equal(history.At(new(10)), await replica.RestoreAsync(new() { Timestamp = Second(10.001), Parallelism = 1 }));
        Assert.Equal(history.Latest, await replica.RestoreAsync(new() { Timestamp = Second(99) }));
        await replica.AssertRejectedAsync(NotAvailable, new() { Timestamp = Second(1), IfReplicaExists = true });
    }

    [Fact]
    public async Task A_gap_fails_every_restore_beyond_it()
    {
        using var replica = new ReplicaFolder();
        var history = new PageHistory(2);
        await history.WriteAsync(replica.Store, 5);
        File.Delete(replica.PathOf(0, 3, 3));
        await replica.AssertRejectedAsync(Gap);
        await replica.AssertRejectedAsync(Gap, new() { TxId = new(4) });
        await replica.AssertRejectedAsync(Gap, new() { Timestamp = Second(4.5) });
        Assert.Equal(history.At(new(2)), await replica.RestoreAsync(new() { TxId = new(2) }));
        File.Delete(replica.PathOf(0, 1, 1));
        await replica.AssertRejectedAsync(Gap, new() { IfReplicaExists = true });
    }

    [Fact]
    public async Task An_unavailable_TXID_is_rejected_with_the_nearest_ones()
    {
        using var replica = new ReplicaFolder(Litestream);
        await new ReplicaCompactor(replica.Store).ExpireLevel0Async(DateTimeOffset.MaxValue);
        Assert.EndsWith($"{new TxId(6)} and {new TxId(12)}", await replica.AssertRejectedAsync(NotAvailable, new() { TxId = new(8) }));
        Assert.EndsWith($"latest is {new TxId(13)}", await replica.AssertRejectedAsync(NotAvailable, new() { TxId = new(14) }));
    }

    [Fact]
    public async Task A_damaged_file_is_bypassed_only_if_others_lead_to_the_same_state()
    {
        using var replica = new ReplicaFolder(Litestream);
        replica.Damage(3, 1, 12);
        Assert.Equal(Latest, await replica.RestoreAsync(new() { Warning = _warnings.Add }));
        Assert.StartsWith("level 3 file", Assert.Single(_warnings));
        File.Copy(replica.PathOf(0, 12, 12), replica.PathOf(0, 13, 13), overwrite: true);
        Assert.Contains("unlike the name", await replica.AssertRejectedAsync(Damaged));
    }

    [Fact]
    public async Task A_restore_outlasts_the_retention_of_level_0()
    {
        using var replica = new ReplicaFolder();
        var history = new PageHistory(3);
        await PutAsync(replica.Store, history.Next(400));
        await history.WriteAsync(replica.Store, 20);
        Assert.Equal(history.Latest, await replica.RestoreAsync(new() { Progress = Expire }));

        void Expire(long done, long total)
        {
            Assert.InRange(done, 0, total);
            Array.ForEach(Directory.GetFiles(Path.Combine(replica.Store.Address, "ltx/0")), File.Delete);
        }
    }

    [Fact]
    public async Task A_restore_is_planned_again_when_one_of_its_files_is_deleted()
    {
        using var replica = new ReplicaFolder(Litestream);
        File.Delete(replica.PathOf(3, 1, 12));
        Assert.Equal(Latest, await replica.RestoreAsync(
            new() { Parallelism = 1, Progress = (_, _) => File.Delete(replica.PathOf(2, 7, 12)), Warning = _warnings.Add }));
        Assert.Contains("starts again", Assert.Single(_warnings));
    }

    [Fact]
    public async Task A_page_that_no_file_has_fails_the_restore()
    {
        using var replica = new ReplicaFolder();
        await PutAsync(replica.Store, new RawLtx(Header(1, 1), 1).ToBytes());
        await PutAsync(replica.Store, new RawLtx(Header(2, 3), 3).ToBytes());
        Assert.Contains("page 2", await replica.AssertRejectedAsync(Damaged));
        await PutAsync(replica.Store, new RawLtx(Header(3, 3), 2).ToBytes());
        Assert.Equal(new byte[3 * 512], await replica.RestoreAsync());
    }

    [Fact]
    public async Task A_state_that_mixes_a_file_with_the_WAL_of_another_is_restored_only_on_request()
    {
        using var replica = new ReplicaFolder();
        using var folder = new TemporaryFolder();
        string old = Path.Combine(folder.Path, "old.db"), mixed = Path.Combine(folder.Path, "mixed.db");
        using (var next = SqliteConnection.Open(mixed, TimeSpan.Zero, create: true))
            Run(next, "PRAGMA journal_mode = WAL", "CREATE TABLE t(v)", "INSERT INTO t VALUES(zeroblob(20000))");
        using (var former = SqliteConnection.Open(old, TimeSpan.Zero, create: true))
        {
            Run(former, "PRAGMA journal_mode = WAL", "CREATE TABLE t(v)", "CREATE TABLE u(v)", "INSERT INTO u VALUES(zeroblob(20000))");
            Run(former, "PRAGMA wal_checkpoint(TRUNCATE)", "INSERT INTO u VALUES(1)");
            File.Copy(old + "-wal", mixed + "-wal");
        }

        using (var both = SqliteConnection.Open(mixed, TimeSpan.Zero)) Run(both, "PRAGMA wal_checkpoint(TRUNCATE)");
        var database = File.ReadAllBytes(mixed);
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, (uint)database.Length / 4096, 4096), database));
        Assert.Contains("old -wal", await replica.AssertRejectedAsync(Damaged));
        var refusal = await Assert.ThrowsAsync<SqliteRestoreException>(
            () => SqliteReplicator.StartAsync(Path.Combine(folder.Path, "lost.db"), replica.Store));
        Assert.Contains("cluster sqlite restore -integrity-check none", refusal.Message);
        Assert.Equal(database, await replica.RestoreAsync(new() { IntegrityCheck = IntegrityCheck.None }));
    }

    [Theory]
    [InlineData("WAL")]
    [InlineData("DELETE")]
    public void A_check_reads_a_file_that_is_locked(string mode)
    {
        using var folder = new TemporaryFolder();
        string path = Path.Combine(folder.Path, "a #%41.db");
        using var holder = SqliteConnection.Open(path, TimeSpan.Zero, create: true);
        Run(holder, "PRAGMA locking_mode = EXCLUSIVE", "CREATE TABLE t(v)", $"PRAGMA journal_mode = {mode}");
        using (var locking = SqliteConnection.Open(path, TimeSpan.Zero)) Assert.False(locking.TryExecute("PRAGMA quick_check"));
        using var connection = SqliteConnection.OpenWithoutLocks(path);
        Assert.Equal("ok", connection.Execute("PRAGMA quick_check"));
    }

    [Fact]
    public async Task A_checked_output_is_not_taken_for_abandoned()
    {
        using var replica = new ReplicaFolder();
        var database = DatabaseWith(replica, "v");
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 2, 4096), database));
        Assert.Equal(database, await replica.RestoreAsync(new() { BeforePublish = (_, _) => PendingFile.DeleteAbandoned(replica.Root) }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_trees_are_checked_without_the_functions_of_the_application(bool isBroken)
    {
        using var replica = new ReplicaFolder();
        var database = DatabaseWith(replica, "v, w AS (mine(v)) NOT NULL, x AS (other(v, 1)) NOT NULL");
        if (isBroken) database[4096] = 99;
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 2, 4096), database));
        if (isBroken) await replica.AssertRejectedAsync(Damaged);
        else Assert.Equal(database, await replica.RestoreAsync(new() { Warning = Assert.Fail }));
    }

    [Fact]
    public async Task A_check_of_the_trees_that_cannot_finish_warns()
    {
        using var replica = new ReplicaFolder();
        var database = DatabaseWith(replica, "v, w AS (json(v)) NOT NULL");
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 2, 4096), database));
        List<string> warnings = [];
        Assert.Equal(database, await replica.RestoreAsync(new() { Warning = warnings.Add }));
        Assert.Contains("could not run", Assert.Single(warnings));
    }

    [Fact]
    public async Task Rows_that_break_a_constraint_are_restored()
    {
        using var replica = new ReplicaFolder();
        using (var source = SqliteConnection.Open(replica.Output, TimeSpan.Zero, create: true))
            Run(source, "CREATE TABLE t(v CHECK (v > 0))", "PRAGMA ignore_check_constraints = ON", "INSERT INTO t VALUES(0)");
        var database = File.ReadAllBytes(replica.Output);
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 2, 4096), database));
        Assert.Equal(database, await replica.RestoreAsync());
        Assert.Equal([replica.Output], Directory.GetFiles(replica.Root));
    }

    [Theory]
    [InlineData(IntegrityCheck.Quick, 0)]
    [InlineData(IntegrityCheck.Quick, 4096)]
    [InlineData(IntegrityCheck.Full, 4096)]
    public async Task A_failed_integrity_check_leaves_no_file(IntegrityCheck check, int damagedAt)
    {
        using var replica = new ReplicaFolder();
        var database = Latest[..];
        database[damagedAt] = 99;
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 5, 4096), database));
        Assert.StartsWith("integrity check failed", await replica.AssertRejectedAsync(Damaged, new() { IntegrityCheck = check }));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(IntegrityCheck.Quick, "v COLLATE uint")]
    [InlineData(IntegrityCheck.Full, "v COLLATE uint")]
    [InlineData(IntegrityCheck.Full, "sha3(v)")]
    public async Task An_integrity_check_that_needs_the_application_warns_and_keeps_the_output(IntegrityCheck check, string key)
    {
        using var replica = new ReplicaFolder();
        Assert.Empty(LiveDatabase.Shell(replica.Output, $"CREATE TABLE t(v); CREATE INDEX i ON t({key}); INSERT INTO t VALUES('a')"));
        var database = File.ReadAllBytes(replica.Output);
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 3, 4096), database));
        List<string> warnings = [];
        Assert.Equal(database, await replica.RestoreAsync(new() { IntegrityCheck = check, Warning = warnings.Add }));
        Assert.Contains("cannot run", Assert.Single(warnings));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_broken_index_is_found_without_its_collations()
    {
        using var replica = new ReplicaFolder();
        string schema = "CREATE TABLE t(v COLLATE decimal, w COLLATE uint); CREATE INDEX i ON t(v, w); INSERT INTO t VALUES('1', 'a')";
        Assert.Empty(LiveDatabase.Shell(replica.Output, schema));
        var database = File.ReadAllBytes(replica.Output);
        File.Delete(replica.Output);
        database[2 * 4096] = 99;
        await PutAsync(replica.Store, LtxFormatTests.Encode(Header(1, 3, 4096), database));
        Assert.StartsWith(
            "integrity check failed", await replica.AssertRejectedAsync(Damaged, new() { IntegrityCheck = IntegrityCheck.Full }));
    }

    [Fact]
    public async Task An_empty_replica_or_an_existing_output_is_skipped_only_on_request()
    {
        using var replica = new ReplicaFolder();
        await replica.AssertRejectedAsync(NoBackup);
        Assert.Null(await SqliteRestore.RestoreAsync(replica.Store, replica.Output, new() { IfReplicaExists = true }));
        Assert.Empty(Directory.GetFileSystemEntries(replica.Root));
        Fixtures.CopyReplica(Litestream, replica.Store.Address);
        var racing = new SqliteRestoreOptions { Progress = (_, _) => File.WriteAllText(replica.Output, "mine") };
        Assert.Equal(OutputExists, (await Assert.ThrowsAsync<SqliteRestoreException>(() => replica.RestoreAsync(racing))).Problem);
        Assert.Null(await SqliteRestore.RestoreAsync(replica.Store, replica.Output, new() { IfDatabaseNotExists = true }));
        Assert.Equal("mine", File.ReadAllText(replica.Output));
    }

    [Fact]
    public async Task An_old_WAL_is_moved_aside_and_an_abandoned_restore_is_deleted()
    {
        using var replica = new ReplicaFolder(Litestream);
        foreach (var suffix in new[] { "-wal", "-shm", "-txid", ".0123456789abcdef.tmp" })
            File.WriteAllText(replica.Output + suffix, suffix);
        using var running = new PendingFile(replica.Output);
        Assert.Equal(Latest, await replica.RestoreAsync(new() { Warning = _warnings.Add }));
        Assert.True(File.Exists(running.Content.Path));
        var kept = Assert.Single(Directory.GetFiles(replica.Root).Except([replica.Output, running.Content.Path]));
        Assert.Equal("-wal", File.ReadAllText(kept));
        Assert.EndsWith(Path.GetFileName(kept), Assert.Single(_warnings));
    }

    [Fact]
    public async Task A_cancelled_restore_leaves_no_file()
    {
        using var replica = new ReplicaFolder(Litestream);
        using var stop = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => SqliteRestore.RestoreAsync(replica.Store, replica.Output, new() { Progress = (_, _) => stop.Cancel() }, stop.Token));
        Assert.Empty(Directory.GetFiles(replica.Root));
    }

    /// <summary>Two pages with one row. The columns are written past SQLite, which would refuse what it cannot compute.</summary>
    private static byte[] DatabaseWith(ReplicaFolder replica, string columns)
    {
        using (var source = SqliteConnection.Open(replica.Output, TimeSpan.Zero, create: true))
        {
            Run(source, "CREATE TABLE t(v)", "INSERT INTO t VALUES('a')", "PRAGMA writable_schema = ON");
            Run(source, $"UPDATE sqlite_schema SET sql = 'CREATE TABLE t({columns})'");
        }

        return File.ReadAllBytes(replica.Output);
    }

    private static void Run(SqliteConnection connection, params string[] statements)
    {
        foreach (string sql in statements) connection.Execute(sql);
    }
}
