using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class ReplicatorRecoveryTests : ReplicatorTestBase
{
    [Fact]
    public async Task A_restart_uploads_the_pending_files_and_continues_with_a_delta()
    {
        var first = await StartAsync();
        await WriteAsync(first, 3, upload: false);
        Database.Close();
        await first.AbortAsync();

        await using var second = await StartAsync();
        Assert.Equal((4ul, 0), (await WriteAsync(second), second.Counters.FullCopies));
        Assert.Empty(Directory.GetFiles(Path.Join(Meta, "pending")));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task An_unchanged_database_without_a_WAL_is_not_uploaded_again()
    {
        Database.Close();
        for (int i = 0; i < 3; i++) await (await StartAsync()).StopAsync();
        Assert.Equal("0:1-1", await FilesAsync());
        LiveDatabase.Shell(Database.Path, "INSERT INTO t(v) VALUES(1)");
        await (await StartAsync()).StopAsync();
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData("meta folder deleted", "a restart")]
    [InlineData("position damaged", "a restart")]
    [InlineData("checksums damaged", "never")]
    [InlineData("pending file damaged", "never")]
    [InlineData("pending file deleted", "never")]
    [InlineData("replica deleted", "never")]
    [InlineData("replica lost its last file", "always")]
    [InlineData("last file emptied", "never")]
    [InlineData("upload torn", "never")]
    [InlineData("replica lost a middle and its last file", "always")]
    [InlineData("another writer added a file", "always")]
    [InlineData("database replaced", "always")]
    [InlineData("WAL deleted", "no restart")]
    [InlineData("WAL truncated", "never")]
    public async Task The_next_sync_after_a_fault_restores_to_the_database_or_needs_the_flag(string fault, string needsFlag)
    {
        foreach (bool restarts in (bool[])[false, true])
        {
            Database.Run("PRAGMA wal_checkpoint(TRUNCATE)");
            await using var first = await StartAsync();
            ulong last = await WriteAsync(first, 4);
            await WriteAsync(first, 2, upload: false);
            if (restarts) await first.AbortAsync();
            Time.Advance(TimeSpan.FromSeconds(1));
            await InjectAsync(fault, last);

            bool isRefused = needsFlag == "always" || needsFlag == (restarts ? "a restart" : "no restart");
            await using var second = isRefused ? await SupersedeAsync(restarts ? null : first) : restarts ? await StartAsync() : first;
            await second.SyncAsync();
            await AssertRestoresAsync();
            await WriteAsync(second);
            await AssertRestoresAsync();
        }
    }

    [Fact]
    public async Task A_file_that_is_moved_over_the_database_does_not_inherit_its_WAL()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator, 2);
        Database.Close();
        LiveDatabase.Shell(Database.PathOf("new.db"), "CREATE TABLE other AS SELECT 42");
        File.Move(Database.PathOf("new.db"), Database.Path, overwrite: true);
        await using var flagged = await SupersedeAsync(replicator);
        Assert.Equal("42", Database.Run("SELECT * FROM other"));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_large_pending_file_with_a_flipped_bit_is_not_uploaded()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        Database.Insert(400);
        await WriteAsync(replicator, upload: false);
        string pending = Directory.GetFiles(Path.Join(Meta, "pending")).Single();
        var (bytes, time) = (File.ReadAllBytes(pending), File.GetLastWriteTimeUtc(pending));
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(pending, bytes);
        File.SetLastWriteTimeUtc(pending, time);
        await replicator.SyncAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task The_sync_after_a_reset_does_not_depend_on_a_damaged_file()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Directory.Delete(Meta, recursive: true);
        File.WriteAllBytes(Level0File(2), File.ReadAllBytes(Level0File(2))[..^9]);
        await (await SupersedeAsync()).StopAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task An_upload_whose_reply_was_lost_causes_no_full_copy()
    {
        await using var store = new UnreliableStore(Replica);
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(replicator);
        store.LosesReplies = true;
        await Assert.ThrowsAsync<ObjectStoreException>(() => WriteAsync(replicator));
        store.LosesReplies = false;
        Assert.Equal((3ul, 1), (await WriteAsync(replicator), replicator.Counters.FullCopies));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_slow_upload_throttles_captures_to_one_in_ten_seconds()
    {
        await using var store = new UnreliableStore(Replica);
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(replicator);
        TaskCompletionSource writing = new(TaskCreationOptions.RunContinuationsAsynchronously), resume = new();
        store.BeforeWrite = () => writing.TrySetResult() ? resume.Task : Task.CompletedTask;
        var slow = WriteAsync(replicator);
        await writing.Task.WaitAsync(LiveDatabase.Patience);
        List<int> captured = [];
        for (int second = 1; second <= 25; second++)
        {
            Database.Insert();
            Time.Advance(TimeSpan.FromSeconds(1));
            if (replicator.CaptureUnlessThrottled()) captured.Add(second);
        }

        resume.SetResult();
        await slow;
        Assert.Equal([1, 2, 12, 22], captured);
        await replicator.SyncAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public void The_position_file_keeps_its_bytes_and_any_damage_is_detected()
    {
        byte[] golden = File.ReadAllBytes(Path.Join(AppContext.BaseDirectory, "fixtures", "position-v1", "position"));
        var wal = new CapturePosition(0x1122334455667788, 40, 0x99aabbccddeeff00, 12, 4711);
        var position = new LocalPosition(new(7), new(5), 1798151485123, wal, 0x0123456789abcdef);
        byte[] written = new byte[LocalPosition.ExtendedBytes];
        position.Write(written);
        written = written[..LocalPosition.Bytes];
        Assert.Equal(golden, written);
        Assert.Equal(position, LocalPosition.Read(golden));
        for (int i = 0; i < golden.Length; i++)
        {
            Assert.Null(LocalPosition.Read(golden.AsSpan(0, i)));
            while (++written[i] != golden[i]) Assert.Null(LocalPosition.Read(written));
        }
    }

    private async Task InjectAsync(string fault, ulong last)
    {
        string pending = Path.Join(Meta, "pending", Path.GetFileName(Level0File(last + 1)));
        switch (fault)
        {
            case "meta folder deleted": Directory.Delete(Meta, recursive: true); break;
            case "position damaged": LiveDatabase.Shell(":memory:", $"SELECT writefile('{Meta}/position', randomblob(76))"); break;
            case "checksums damaged": File.WriteAllBytes(Path.Join(Meta, "checksums-v1"), new byte[20]); break;
            case "pending file damaged": File.WriteAllBytes(pending, File.ReadAllBytes(pending)[..^1]); break;
            case "pending file deleted": File.Delete(pending); break;
            case "replica deleted": Directory.Delete(Replica, recursive: true); break;
            case "upload torn": File.WriteAllBytes(Level0File(last + 1), File.ReadAllBytes(pending)[..300]); break;
            case "last file emptied": File.WriteAllBytes(Level0File(last), []); break;
            case "replica lost its last file": File.Delete(Level0File(last)); break;
            case "replica lost a middle and its last file":
                File.Delete(Level0File(last));
                File.Delete(Level0File(last - 2));
                break;
            case "another writer added a file":
                using (var other = new LiveDatabase())
                    await (await SqliteReplicator.StartAsync(other.Path, Replica, Manual with { Supersede = new(last) })).StopAsync();
                break;
            case "database replaced":
                Database.Delete();
                Database.Run("PRAGMA page_size=1024; CREATE TABLE t(v)");
                break;
            case "WAL deleted":
                Database.Close();
                File.Delete(Database.Path + "-wal");
                File.Delete(Database.Path + "-shm");
                break;
            default:
                Database.Close();
                File.WriteAllBytes(Database.Path + "-wal", []);
                break;
        }
    }
}
