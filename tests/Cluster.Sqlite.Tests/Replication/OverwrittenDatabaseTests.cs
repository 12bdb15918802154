using Cluster.Platform;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>Another program writes to the database file, which keeps its inode.</summary>
[Trait("Tier", "2")]
public class OverwrittenDatabaseTests : ReplicatorTestBase
{
    private SqliteReplicatorOptions Checkpointing => Manual with { CheckpointPages = 1 };

    [Theory]
    [InlineData("UPDATE t SET v = zeroblob(3000)")]
    [InlineData("DELETE FROM t WHERE id > 1; VACUUM")]
    [InlineData("UPDATE t SET v = zeroblob(30000)")]
    public async Task A_file_that_is_copied_over_an_idle_database_needs_the_flag_and_is_replicated_whole(string difference)
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        string other = Overwrite(difference);

        await using var flagged = await SupersedeAsync(replicator);
        Database.AssertEquals(other);
        await WriteAsync(flagged);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_write_that_follows_the_copy_at_once_is_not_replicated_as_a_delta()
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        Overwrite("DELETE FROM t WHERE id > 3; UPDATE t SET v = zeroblob(3000); VACUUM");
        Database.Insert(3);
        await using var flagged = await SupersedeAsync(replicator);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task Frames_of_the_old_database_are_not_checkpointed_into_the_copy()
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        string other = Overwrite("UPDATE t SET v = zeroblob(30000)");
        Assert.Contains("-wal", Assert.Throws<IOException>(() => replicator.CheckpointIfDue()).Message);

        File.Delete(Database.Path + "-wal");
        File.Delete(Database.Path + "-shm");
        await using var flagged = await SupersedeAsync(replicator);
        Database.AssertEquals(other);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_snapshot_of_an_emptied_database_does_not_hide_the_last_state()
    {
        var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        Database.Close();
        Tool.Run("truncate", [], "-s", "0", Database.Path);
        await replicator.SnapshotAsync(default);
        await replicator.AbortAsync();

        Database.Delete();
        await using var restoring = await StartAsync();
        Assert.Equal("6", Database.Run("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Touching_the_database_does_not_interrupt_replication()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        File.SetLastWriteTimeUtc(Database.Path, DateTime.UnixEpoch);
        await WriteAsync(replicator, 3);
        Assert.Equal(1, replicator.Counters.FullCopies);
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData(10, 1)]
    [InlineData(5000, 2)]
    public async Task A_copy_that_a_checkpoint_hides_is_found_within_one_round_of_the_audit(int rows, int syncs)
    {
        Database.Insert(rows);
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        Database.Run("PRAGMA wal_checkpoint");
        Overwrite($"UPDATE t SET v = zeroblob(3000) WHERE id = {rows}");
        var error = await Assert.ThrowsAnyAsync<IOException>(() => WriteAsync(replicator, syncs));
        Assert.Matches("replaced.* or damaged", error.Message);
        Assert.Equal("ok\n0", LiveDatabase.Shell(await RestoreAsync(), "PRAGMA integrity_check", "SELECT sum(v = zeroblob(3000)) FROM t"));
    }

    [Fact]
    public async Task A_commit_on_top_of_a_hidden_copy_is_not_uploaded_although_the_audit_has_not_reached_its_pages()
    {
        Database.Insert(6000);
        Database.Run("CREATE TABLE late(id INTEGER PRIMARY KEY, v); INSERT INTO late VALUES(1, 'first'), (2, 'second')");
        await using var replicator = await StartAsync();
        await replicator.SyncAsync();
        Database.Run("PRAGMA wal_checkpoint");
        Overwrite("UPDATE late SET v = 'other' WHERE id = 1");
        Database.Run("UPDATE late SET v = 'changed' WHERE id = 2");

        await Assert.ThrowsAnyAsync<IOException>(() => replicator.SyncAsync());
        Assert.Equal("first\nsecond", LiveDatabase.Shell(await RestoreAsync(), "SELECT v FROM late"));
    }

    [Fact]
    public async Task Checkpoints_of_the_application_that_leave_pages_out_are_not_taken_for_a_copy()
    {
        var random = new Random(1);
        Database.Insert(20);
        await using var replicator = await StartAsync(Checkpointing);
        await replicator.SyncAsync();
        for (int step = 0; step < Loops.Of(6000); step++)
        {
            Time.Advance(TimeSpan.FromSeconds(1));
            int choice = random.Next(20);
            if (choice < 8) Database.Run($"UPDATE t SET v = randomblob({random.Next(9000)}) WHERE id % 7 = {random.Next(7)}");
            else if (choice < 9) Database.Run("DELETE FROM t WHERE id > 20; VACUUM");
            else if (choice < 10) Database.Insert(5);
            else if (choice < 14) Database.Run("PRAGMA wal_checkpoint");
            else if (choice < 19) await replicator.SyncAsync(wait: false, default);
            else replicator.CheckpointIfDue();
        }

        await replicator.SyncAsync();
        Assert.Equal(1, replicator.Counters.FullCopies);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_copy_that_is_made_between_two_runs_is_replicated_whole_and_the_state_before_it_stays()
    {
        TxId last;
        await using (var first = await StartAsync()) last = new(await WriteAsync(first, 2));
        Overwrite("UPDATE t SET v = zeroblob(3000)");
        await using var second = await StartAsync();
        await WriteAsync(second);
        await AssertRestoresAsync();
        Assert.Equal("6|0", LiveDatabase.Shell(await RestoreAsync(last), "SELECT count(*), sum(v = zeroblob(3000)) FROM t"));
    }

    [Fact]
    public async Task A_commit_on_top_of_a_hidden_copy_is_not_uploaded_at_the_end_of_a_long_WAL()
    {
        Database.Delete();
        Database.Run("PRAGMA page_size=512; PRAGMA journal_mode=wal; CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
        Database.Run("CREATE TABLE late(id INTEGER PRIMARY KEY, v); INSERT INTO late VALUES(1, 'first'), (2, 'second')");
        await using var replicator = await StartAsync();
        await replicator.SyncAsync();
        Database.Run("PRAGMA wal_checkpoint");
        Overwrite("UPDATE late SET v = 'other' WHERE id = 1");
        Database.Insert(rows: 70, bytes: 512_000);
        Database.Run("UPDATE late SET v = 'changed' WHERE id = 2");

        await Assert.ThrowsAnyAsync<IOException>(() => replicator.SyncAsync());
        Assert.Equal("first\nsecond", LiveDatabase.Shell(await RestoreAsync(), "SELECT v FROM late"));
    }

    [Fact]
    public async Task A_new_database_with_the_inode_of_a_deleted_one_needs_the_flag_on_a_disk_without_birth_times()
    {
        const string Create = "PRAGMA journal_mode=wal; CREATE TABLE t(id INTEGER PRIMARY KEY, v)";
        var (folder, image) = (Database.PathOf(""), Database.PathOf("disk"));
        Database.Delete();
        Tool.Run("mkfs.ext4", [], "-q", "-F", "-I", "128", image, "16M");
        Tool.Run("mount", [], "-o", "loop", image, folder);
        try
        {
            Database.Run(Create);
            await using (var first = await StartAsync()) await WriteAsync(first, 2);
            ulong inode = FileStatus.Of(Database.Path).Inode;
            Database.Delete();
            Database.Run(Create);
            Assert.Equal(inode, FileStatus.Of(Database.Path).Inode);
            await using var flagged = await SupersedeAsync();
            await AssertRestoresAsync();
        }
        finally
        {
            Database.Close();
            Tool.Run("umount", [], "--lazy", folder);
        }
    }

    [Fact]
    public async Task A_snapshot_is_not_written_from_pages_that_differ_from_the_captured_ones()
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        await replicator.SyncAsync();
        var time = File.GetLastWriteTimeUtc(Database.Path);
        Overwrite("UPDATE t SET v = zeroblob(3000)");
        File.SetLastWriteTimeUtc(Database.Path, time);
        Assert.Contains("outside SQLite", (await Assert.ThrowsAnyAsync<Exception>(() => replicator.SnapshotAsync(default))).Message);
        await using var flagged = await SupersedeAsync(replicator);
        await AssertRestoresAsync();
    }

    /// <summary>Copies a changed backup over the database, and returns the backup's path.</summary>
    private string Overwrite(string difference)
    {
        string other = Database.PathOf("other.db");
        Database.Close();
        LiveDatabase.Shell(Database.Path, $".backup {other}");
        LiveDatabase.Shell(other, difference);

        // The file system's clock may not have advanced since the checkpoint.
        File.SetLastWriteTimeUtc(other, DateTime.UnixEpoch);
        Tool.Run("cp", [], "-p", other, Database.Path);
        return other;
    }
}
