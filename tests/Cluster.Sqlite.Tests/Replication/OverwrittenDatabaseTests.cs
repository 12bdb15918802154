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
    public async Task A_file_that_is_copied_over_an_idle_database_is_replicated_whole(string difference)
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        string other = Overwrite(difference);

        await replicator.SyncAsync();
        Database.AssertEquals(other);
        await WriteAsync(replicator);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_write_that_follows_the_copy_at_once_is_not_replicated_as_a_delta()
    {
        await using var replicator = await StartAsync(Checkpointing);
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        Overwrite("DELETE FROM t WHERE id > 3; UPDATE t SET v = zeroblob(3000); VACUUM");
        await WriteAsync(replicator);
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
        await replicator.SyncAsync();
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
        await using var restoring = await StartAsync(Manual with { RestoreIfMissing = true });
        Assert.Equal("6", Database.Run("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Touching_the_database_does_not_interrupt_replication()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        File.SetLastWriteTimeUtc(Database.Path, DateTime.UnixEpoch);
        await WriteAsync(replicator, 3);
        Assert.Equal(2, replicator.Counters.FullCopies);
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
        for (int i = 0; i < syncs; i++) await WriteAsync(replicator);
        Assert.Equal(2, replicator.Counters.FullCopies);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task The_warning_about_a_copy_that_is_found_late_says_what_is_in_doubt_and_what_to_do()
    {
        var log = new WarningSignal();
        await using var replicator = await StartAsync(Manual with { Logger = log });
        await WriteAsync(replicator);
        Database.Run("PRAGMA wal_checkpoint");
        Overwrite("UPDATE t SET v = zeroblob(3000)");
        await WriteAsync(replicator);
        Assert.Contains("may restore wrongly. Check the database", await log.Warned.WaitAsync(LiveDatabase.Patience));
    }

    [Fact]
    public async Task A_copy_that_is_made_between_two_runs_is_replicated_whole()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Overwrite("UPDATE t SET v = zeroblob(3000)");
        await using var second = await StartAsync();
        await WriteAsync(second);
        await AssertRestoresAsync();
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
        await replicator.SyncAsync();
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
