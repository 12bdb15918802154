using Cluster.Sqlite.Capture;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class LostDatabaseTests : ReplicatorTestBase
{
    [Fact]
    public async Task A_restore_at_the_start_waits_for_the_last_commits_of_the_holder_of_the_lease()
    {
        var options = Manual with { LeaseDuration = TimeSpan.FromHours(1), SyncInterval = TimeSpan.FromMilliseconds(10) };
        await using var holder = await StartAsync(options);
        await WriteAsync(holder);
        var log = new WarningSignal();
        string path = Database.PathOf("next.db");
        var starting = SqliteReplicator.StartAsync(path, Replica, options with { Logger = log });
        await log.Warned.WaitAsync(LiveDatabase.Patience);
        await WriteAsync(holder);
        await holder.StopAsync();

        await using var successor = await starting.WaitAsync(LiveDatabase.Patience);
        await successor.SyncAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_restore_at_the_start_includes_the_commits_that_waited_for_upload()
    {
        var first = await StartAsync();
        await WriteAsync(first);
        await WriteAsync(first, 2, upload: false);
        await first.AbortAsync();
        Database.Delete();

        await using var second = await StartAsync();
        Assert.Equal("9", Database.Run("SELECT count(*) FROM t"));
        await WriteAsync(second);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_link_whose_target_is_lost_counts_as_a_missing_database()
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        Database.Delete();
        File.CreateSymbolicLink(Database.Path, Database.PathOf("target.db"));
        await using var restoring = await StartAsync();
        Assert.Equal("3", Database.Run("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Uncaptured_commits_of_a_replaced_database_are_not_applied_to_the_new_file()
    {
        await using var replicator = await StartAsync(Manual with { CheckpointPages = 1 });
        await WriteAsync(replicator);
        Database.Insert();
        Database.Close();
        LiveDatabase.Shell(Database.PathOf("new.db"), "CREATE TABLE u(v); INSERT INTO u VALUES('new')");
        File.Move(Database.PathOf("new.db"), Database.Path, overwrite: true);
        var error = await Record.ExceptionAsync(() => replicator.SyncAsync());
        _ = Record.Exception(() => replicator.CheckpointIfDue());

        File.Delete(Database.Path + "-wal");
        File.Delete(Database.Path + "-shm");
        await using var flagged = await SupersedeAsync(replicator);
        Assert.Equal("new", Database.Run("SELECT v FROM u"));
        Assert.Contains("-wal", Assert.IsType<IOException>(error).Message);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_database_that_is_created_during_a_restore_fails_it()
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        Database.Delete();
        await using var store = ReplicaStore.Open(Replica);
        var options = new SqliteRestoreOptions { IfDatabaseNotExists = true, Progress = (_, _) => Database.Run("PRAGMA user_version=1") };
        var error = await Assert.ThrowsAsync<SqliteRestoreException>(() => SqliteRestore.RestoreAsync(store, Database.Path, options));
        Assert.Contains("during the restore", error.Message);
    }

    [Fact]
    public async Task A_restore_at_the_start_reports_the_WAL_that_it_moves_aside()
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        Database.Delete();
        File.WriteAllText(Database.Path + "-wal", "the last commits");
        var log = new WarningSignal();
        await using var restoring = await StartAsync(Manual with { Logger = log });
        Assert.True(log.Warned.IsCompleted);
    }

    [Fact]
    public async Task An_application_that_has_opened_the_missing_database_early_gets_the_restored_one()
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        Database.Delete();
        File.WriteAllBytes(Database.Path, []);
        using var early = SqliteConnection.Open(Database.Path, TimeSpan.Zero);
        Assert.Equal("0", early.Execute("SELECT count(*) FROM sqlite_schema"));
        await using var restoring = await StartAsync();
        early.Execute("INSERT INTO t(v) VALUES('early')");
        await restoring.SyncAsync();
        Assert.Equal("4", LiveDatabase.Shell(await RestoreAsync(), "SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_restored_database_keeps_the_mode_of_its_empty_placeholder()
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        Database.Delete();
        Tool.Run("install", [], "-m", "660", "/dev/null", Database.Path);
        await using var restoring = await StartAsync();
        Assert.Equal("3", Database.Run("SELECT count(*) FROM t"));
        Assert.Equal("660", Convert.ToString((int)new FileInfo(Database.Path).UnixFileMode, 8));
    }
}
