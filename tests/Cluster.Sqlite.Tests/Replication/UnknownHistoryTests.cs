using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>When a database may continue a replica, and when it is refused.</summary>
[Trait("Tier", "2")]
public class UnknownHistoryTests : ReplicatorTestBase
{
    [Fact]
    public async Task Another_database_is_refused_until_the_flag_names_the_latest_TXID_and_the_flag_works_once()
    {
        using var other = new LiveDatabase();
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        foreach (TxId? wrong in (TxId?[])[null, new(1), new(3)])
        {
            var refusal = await Assert.ThrowsAsync<ReplicaHistoryException>(
                () => SqliteReplicator.StartAsync(other.Path, Replica, Manual with { Supersede = wrong }));
            Assert.Contains("-supersede 0000000000000002", refusal.Message);
        }

        Assert.Equal("0:1-1 0:2-2", await FilesAsync());
        var flagged = Manual with { Supersede = new(2) };
        await (await SqliteReplicator.StartAsync(other.Path, Replica, flagged)).StopAsync();
        other.AssertEquals(await RestoreAsync());
        Assert.Equal(3ul, (await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync(flagged))).TxId.Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replicator_whose_replica_was_continued_elsewhere_uploads_nothing_and_fails_only_with_new_commits(bool writes)
    {
        var old = await StartAsync();
        await WriteAsync(old);
        string path = Database.PathOf("next.db");
        await using var next = await SqliteReplicator.StartAsync(path, Replica, Manual);
        LiveDatabase.Shell(path, "INSERT INTO t(v) VALUES('next')");
        await next.SyncAsync();

        if (writes) Database.Insert();
        Time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<ReplicaHistoryException>(() => old.SyncAsync());
        await old.MaintainAsync();
        Assert.Equal(writes, await Record.ExceptionAsync(() => old.StopAsync()) is IOException);
        Assert.Equal("0:1-1 0:2-2", await FilesAsync());
        Assert.Equal("next", LiveDatabase.Shell(await RestoreAsync(), "SELECT v FROM t WHERE id = 4"));
    }

    [Fact]
    public async Task A_machine_that_only_restores_does_not_disturb_the_one_that_writes()
    {
        await using var writer = await StartAsync();
        await WriteAsync(writer);
        await (await SqliteReplicator.StartAsync(Database.PathOf("next.db"), Replica, Manual)).StopAsync();
        Assert.Equal((2ul, 1), (await WriteAsync(writer), writer.Counters.FullCopies));
    }

    [Fact]
    public async Task A_restore_that_another_replicator_overtakes_leaves_no_outdated_file()
    {
        await using var writer = await StartAsync();
        await WriteAsync(writer);
        string path = Database.PathOf("next.db");
        await using var store = new UnreliableStore(Replica);
        store.BeforeOpen = () => WriteAsync(writer);
        var error = await Assert.ThrowsAsync<IOException>(() => SqliteReplicator.StartAsync(path, store, Manual));
        Assert.Contains("lease-duration", error.Message);
        Assert.False(File.Exists(path));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_delta_follows_a_separate_restore_also_if_the_application_is_first(bool keepsMeta, bool writesFirst)
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        string restored = await RestoreAsync();
        Database.Delete();
        File.Move(restored, Database.Path);
        if (!keepsMeta) Directory.Delete(Meta, recursive: true);
        if (writesFirst) Database.Insert();

        await using var second = await StartAsync();
        await WriteAsync(second, 2);
        Assert.Equal(0, second.Counters.FullCopies);
        Assert.DoesNotContain("9:", await FilesAsync());
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_restored_file_is_recognized_after_an_outage_during_which_the_application_has_written()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Directory.Delete(Meta, recursive: true);
        await using var store = new UnreliableStore(Replica) { IsDown = true };
        await using var second = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        Database.Insert(5);
        Database.Close();
        await Assert.ThrowsAsync<ObjectStoreException>(() => second.SyncAsync());
        store.IsDown = false;
        await second.SyncAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_moved_folder_continues_without_an_identity()
    {
        var identity = AgeIdentity.Generate();
        var target = new ReplicaOptions { Path = Replica, AgeRecipients = [identity.Recipient.ToString()] };
        await using (var first = await SqliteReplicator.StartAsync(Database.Path, target, Manual)) await WriteAsync(first, 2);
        Database.Close();
        File.Copy(Database.Path, Database.PathOf("copy"));
        File.Move(Database.PathOf("copy"), Database.Path, overwrite: true);

        await using var second = await SqliteReplicator.StartAsync(Database.Path, target, Manual);
        Assert.Equal((3ul, 0), (await WriteAsync(second), second.Counters.FullCopies));
        await AssertRestoresAsync(target with { AgeIdentities = [identity.ToSecretText()] });
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_new_database_in_place_of_the_deleted_one_is_refused_although_the_local_state_has_stayed()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Database.Delete();
        Database.Run("PRAGMA journal_mode=wal; CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
        for (int start = 0; start < 2; start++)
            Assert.Contains("was replaced", (await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync())).Message);

        Database.Delete();
        await using var restoring = await StartAsync();
        Assert.Equal("6", Database.Run("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task An_upload_is_recognized_after_a_power_failure_that_keeps_only_the_synced_position()
    {
        await using var store = new UnreliableStore(Replica);
        var first = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(first);
        string position = Path.Join(Meta, "position");
        store.BeforeWrite = () =>
            Task.FromResult(LiveDatabase.Shell(":memory:", $"SELECT writefile('{position}.synced', readfile('{position}'))"));
        await WriteAsync(first, 2);
        Database.Insert();
        await first.AbortAsync();
        File.Move(position + ".synced", position, overwrite: true);
        File.WriteAllBytes(Path.Join(Meta, "checksums-v1"), []);

        await (await StartAsync()).StopAsync();
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_folder_that_seemed_empty_for_a_while_is_continued_when_it_returns()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator, 4);
        Directory.Move(Replica, Replica + "-unmounted");
        await WriteAsync(replicator, 2);
        Directory.Delete(Replica, recursive: true);
        Directory.Move(Replica + "-unmounted", Replica);
        Assert.Equal(5ul, await WriteAsync(replicator));
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_state_before_a_full_copy_stays_for_the_retention(bool isFlagged)
    {
        await using (var first = await StartAsync())
        {
            await WriteAsync(first);
            await first.MaintainAsync();
            await WriteAsync(first, 2);
        }

        Database.Run("DELETE FROM t");
        Database.Close();
        if (isFlagged) Directory.Delete(Meta, recursive: true);
        await using var second = await StartAsync(Manual with { Supersede = isFlagged ? new(3) : null });
        await second.SyncAsync();
        Assert.Equal(1, second.Counters.FullCopies);
        for (int hour = 0; hour < 23; hour++)
        {
            await WriteAsync(second);
            Time.Advance(TimeSpan.FromHours(1));
            await second.MaintainAsync();
        }

        Assert.False(File.Exists(Level0File(3)));
        Assert.Equal("9", LiveDatabase.Shell(await RestoreAsync(new(3)), "SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_rollback_keeps_the_named_state_and_the_commits_that_waited_for_upload()
    {
        var first = await StartAsync();
        await WriteAsync(first, 2);
        await WriteAsync(first, 2, upload: false);
        await first.AbortAsync();
        string earlier = await RestoreAsync(new(1));
        Database.Delete();
        File.Move(earlier, Database.Path);

        await using var second = await SupersedeAsync();
        Assert.EndsWith("0:5-5 1:1-2 1:3-4", await FilesAsync());
        Assert.Equal("12", LiveDatabase.Shell(await RestoreAsync(new(4)), "SELECT count(*) FROM t"));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task An_idle_replicator_looks_at_the_store_and_reports_a_sync_only_then()
    {
        await using var store = new UnreliableStore(Replica);
        var interval = TimeSpan.FromMilliseconds(5);
        var options = Manual with { IsManual = false, MonitorInterval = interval, SyncInterval = interval };
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, options);
        await replicator.SnapshotAsync();
        await UntilAsync(() => Directory.Exists(Path.Join(Replica, "ltx", "3")));
        var synced = replicator.Status.LastSyncAt;
        Time.Advance(TimeSpan.FromSeconds(20));
        long captures = replicator.Counters.Syncs.Count;
        await UntilAsync(() => replicator.Counters.Syncs.Count > captures + 5);
        Assert.Equal(synced, replicator.Status.LastSyncAt);

        store.IsDown = true;
        Time.Advance(TimeSpan.FromSeconds(20));
        await UntilAsync(() => replicator.Status.Error is not null);
        Directory.Delete(Replica, recursive: true);
        store.IsDown = false;
        await UntilAsync(() => replicator.Status is { Error: null } status && status.LastSyncAt > synced);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_store_that_does_not_answer_makes_the_look_overdue()
    {
        await using var store = new UnreliableStore(Replica);
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(replicator);
        TaskCompletionSource listing = new(TaskCreationOptions.RunContinuationsAsynchronously), answer = new();
        store.BeforeList = () => listing.TrySetResult() ? answer.Task : Task.CompletedTask;
        var sync = replicator.SyncAsync();
        await listing.Task.WaitAsync(LiveDatabase.Patience);
        Assert.False(replicator.IsLookOverdue);
        Time.Advance(TimeSpan.FromSeconds(61));
        Assert.True(replicator.IsLookOverdue);
        answer.SetResult();
        await sync;
        Assert.False(replicator.IsLookOverdue);
    }

    [Fact]
    public async Task A_mixture_of_two_databases_is_not_uploaded()
    {
        string old = Database.PathOf("old.db"), wal = Database.PathOf("old-wal");
        await using (var first = await StartAsync())
        {
            await WriteAsync(first);
            LiveDatabase.Shell(Database.Path, $".backup {old}");
            Database.Insert(50);
            Assert.True(await first.CheckpointAsync(truncate: true));
            Database.Run("DELETE FROM t WHERE id IN (2, 30)");
            File.Copy(Database.Path + "-wal", wal);
        }

        // A crash has left the WAL. The application applies it to the file that was copied in, and then removes it.
        Database.Close();
        byte[] copied = new byte[new FileInfo(Database.Path).Length];
        File.ReadAllBytes(old).CopyTo(copied, 0);
        File.WriteAllBytes(Database.Path, copied);
        File.Move(wal, Database.Path + "-wal", overwrite: true);
        LiveDatabase.Shell(Database.Path, "PRAGMA wal_checkpoint(TRUNCATE)");
        string files = await FilesAsync();
        await using var second = await StartAsync();
        Assert.Contains("is damaged", (await Assert.ThrowsAsync<IOException>(() => second.SyncAsync())).Message);
        Assert.Equal(files, await FilesAsync());
    }

    [Fact]
    public async Task A_replica_of_Litestream_0_3_is_continued_only_by_its_own_database()
    {
        CopyFixture("litestream-v03");
        Assert.Equal(TxId.Zero, (await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync())).TxId);
        string shadow = Database.PathOf(".app.db-litestream/generations/e5ddc65b5c539a96/wal");
        File.WriteAllBytes(Path.Join(Directory.CreateDirectory(shadow).FullName, "00000002.wal"), new byte[0x2000]);
        await (await StartAsync()).StopAsync();
        Assert.Equal("0:1-1", await FilesAsync());
    }

    [Fact]
    public async Task A_replica_that_Litestream_wrote_is_continued_if_its_folder_has_the_last_upload()
    {
        CopyFixture("ltx-v3-block");
        string folder = Directory.CreateDirectory(Database.PathOf(".app.db-litestream/ltx/0")).FullName;
        Keep(12);
        await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync());
        Keep(13);

        await using var replicator = await StartAsync();
        Assert.Equal(0xful, await WriteAsync(replicator, 2));
        await AssertRestoresAsync();
        await replicator.MaintainAsync();
        Assert.Contains("1:13-13 1:14-15", await FilesAsync());

        void Keep(ulong txId) =>
            File.WriteAllBytes(Path.Join(folder, Path.GetFileName(Level0File(txId))), File.ReadAllBytes(Level0File(txId)));
    }

    [Fact]
    public async Task The_position_of_an_older_release_continues_with_a_delta()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        string position = Path.Join(Meta, "position");
        File.WriteAllBytes(position, File.ReadAllBytes(position)[..LocalPosition.Bytes]);
        await using var second = await StartAsync();
        Assert.Equal((3ul, 0), (await WriteAsync(second), second.Counters.FullCopies));
        await AssertRestoresAsync();
    }

    [Fact]
    public void The_extension_of_the_position_keeps_its_bytes_and_counts_only_with_its_own_record()
    {
        byte[] golden = File.ReadAllBytes(Path.Join(AppContext.BaseDirectory, "fixtures", "position-v1-extended", "position"));
        byte[] record = File.ReadAllBytes(Path.Join(AppContext.BaseDirectory, "fixtures", "position-v1", "position"));
        var plain = new LocalPosition(new(9), new(8), 1798151485999, new CapturePosition(1, 2, 3, 4, 5), 6);
        var position = plain with
        {
            UploadingMillis = 1798151486999, BornAt = 77, FormerTxId = new(4), FormerMillis = 44, Level1End = new(7), IsFileForeign = true,
        };
        byte[] written = new byte[LocalPosition.ExtendedBytes];
        position.Write(written);
        Assert.Equal(golden, written);
        Assert.Equal(position, LocalPosition.Read(golden));
        record.CopyTo(written, 0);
        Assert.Equal(LocalPosition.Read(record), LocalPosition.Read(written));
    }

    private void CopyFixture(string name)
    {
        string source = Path.Join(AppContext.BaseDirectory, "fixtures", name, "replica");
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal))
        {
            string copy = Path.Join(Replica, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.WriteAllBytes(copy, File.ReadAllBytes(file));
        }
    }
}
