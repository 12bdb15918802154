using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>What one run of a replicator leaves to the next.</summary>
[Trait("Tier", "2")]
public class ReplicatorHandoverTests : ReplicatorTestBase
{
    [Fact]
    public async Task An_older_state_can_be_moved_into_place_after_a_clean_stop_and_needs_the_flag()
    {
        await RunAsync(leavesWal: false);
        Assert.Equal(0, new FileInfo(Database.Path + "-wal").Length);
        File.Move(Database.PathOf("old.db"), Database.Path, overwrite: true);
        Assert.Equal("3", Database.Run("SELECT count(*) FROM t"));
        await (await SupersedeAsync()).StopAsync();
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData("mv")]
    [InlineData("cp")]
    public async Task The_WAL_of_a_replaced_database_is_refused_at_every_start(string tool)
    {
        await RunAsync(leavesWal: true);
        Tool.Run(tool, [], Database.PathOf("old.db"), Database.Path);
        for (int start = 0; start < 2; start++)
            Assert.Contains("-wal", (await Assert.ThrowsAsync<IOException>(async () => await (await StartAsync()).StopAsync())).Message);

        File.Delete(Database.Path + "-wal");
        File.Delete(Database.Path + "-shm");
        await (await SupersedeAsync()).StopAsync();
        Assert.Equal("3", Database.Run("SELECT count(*) FROM t"));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_database_that_was_copied_together_with_its_WAL_is_accepted()
    {
        await RunAsync(leavesWal: true);
        string[] files = [Database.Path, Database.Path + "-wal"];
        Array.ForEach(files, file => File.Copy(file, file + ".new"));
        Array.ForEach(files, file => File.Move(file + ".new", file, overwrite: true));
        await (await StartAsync()).StopAsync();
        Assert.Equal("12", Database.Run("SELECT count(*) FROM t"));
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_state_of_0_2_0_continues_with_its_WAL_also_in_a_copied_folder(bool isCopied)
    {
        await RunAsync(leavesWal: true);
        // That release kept no checksums, and no digest after a delta.
        byte[] position = new byte[LocalPosition.ExtendedBytes];
        (StagingFolder.Peek(Meta)! with { Digest = 0 }).Write(position);
        File.WriteAllBytes(Path.Join(Meta, "position"), position[..LocalPosition.Bytes]);
        File.Delete(Path.Join(Meta, "checksums-v1"));
        string[] files = isCopied ? [Database.Path, Database.Path + "-wal"] : [];
        Array.ForEach(files, file => File.Copy(file, file + ".new"));
        Array.ForEach(files, file => File.Move(file + ".new", file, overwrite: true));

        await using var replicator = await StartAsync();
        await replicator.SyncAsync();
        await WriteAsync(replicator);

        Assert.Equal("15", Database.Run("SELECT count(*) FROM t"));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_replicator_that_stands_by_confirms_only_what_the_other_has_uploaded_and_continues_with_a_delta()
    {
        await using var first = await StartAsync();
        await WriteAsync(first);
        await using var second = await StartAsync(Manual with { StandByIfInUse = true });
        Database.Insert();
        await Assert.ThrowsAsync<IOException>(() => second.SyncAsync());
        var waiting = second.SyncAsync();
        Assert.Equal(await WriteAsync(first), (await waiting).ReplicatedTxId.Value);
        await using (var elsewhere = await SqliteReplicator.StartAsync(Database.Path, Replica + "2", Manual with { StandByIfInUse = true }))
            await Assert.ThrowsAsync<IOException>(() => elsewhere.SyncAsync());
        await first.StopAsync();
        Assert.Equal((3ul, 0), (await WriteAsync(second), second.Counters.FullCopies));
        await AssertRestoresAsync();
    }

    /// <summary>Leaves 12 rows in the database and 3 in old.db.</summary>
    private async Task RunAsync(bool leavesWal)
    {
        using var reader = leavesWal ? SqliteConnection.OpenWal(Database.Path, TimeSpan.Zero) : null;
        await using var replicator = await StartAsync(Manual with { CheckpointPages = 1 });
        await WriteAsync(replicator);
        LiveDatabase.Shell(Database.Path, $".backup {Database.PathOf("old.db")}");
        await WriteAsync(replicator, 2);
        Assert.True(replicator.CheckpointIfDue());
        await WriteAsync(replicator);
        reader?.BeginRead();
        Database.Close();
    }
}
