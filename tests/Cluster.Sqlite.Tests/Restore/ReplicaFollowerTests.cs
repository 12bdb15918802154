using System.Threading.Channels;
using Cluster.Platform;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Restore;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

public sealed class ReplicaFollowerTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly ReplicaFolder _replica = new();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task An_open_connection_sees_every_TXID_even_if_page_1_is_unchanged()
    {
        using var follower = new ReplicaFollower(_replica.Store, _replica.Output);
        Assert.Equal(TxId.Zero, await follower.CatchUpAsync());
        await PublishAsync(1, 1);
        await follower.CatchUpAsync();
        using var reader = SqliteConnection.Open(_replica.Output, TimeSpan.Zero);
        for (ulong id = 2; id <= 13; id++)
        {
            var version = reader.Execute("PRAGMA data_version");
            await PublishAsync(id, id);
            Assert.Equal(new TxId(id), await follower.CatchUpAsync());
            Assert.NotEqual(version, reader.Execute("PRAGMA data_version"));
            Assert.Equal("ok", reader.Execute("PRAGMA integrity_check"));
            Assert.False(reader.TryExecute("CREATE TABLE forbidden(x)"));
            AssertCopyAt(id);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restarted_follower_bridges_deleted_syncs_with_a_merged_file_or_a_snapshot(bool snapshot)
    {
        var compactor = new ReplicaCompactor(_replica.Store);
        await PublishAsync(1, 2);
        await compactor.CompactAsync(1);
        await PublishAsync(3, 4);
        await CatchUpAsync();
        await PublishAsync(5, 12);
        await (snapshot ? compactor.SnapshotAsync() : compactor.CompactAsync(1));
        await PublishAsync(13, 13);
        await compactor.ExpireLevel0Async(DateTimeOffset.MaxValue);
        await compactor.ExpireSnapshotsAsync(DateTimeOffset.MaxValue);
        Assert.False(File.Exists(_replica.PathOf(0, 5, 5)));
        await CatchUpAsync();
        AssertCopyAt(13);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_copy_of_an_earlier_release_changes_to_WAL_mode_under_an_open_connection()
    {
        await PublishAsync(1, 2);
        await CatchUpAsync();
        Assert.Equal("delete", LiveDatabase.Shell(_replica.Output, "PRAGMA journal_mode=delete"));
        using var follower = new ReplicaFollower(_replica.Store, _replica.Output);
        using var reader = SqliteConnection.Open(_replica.Output, TimeSpan.Zero);
        reader.BeginRead();
        await PublishAsync(3, 3);
        var applying = Task.Run(() => follower.CatchUpAsync());

        // A POSIX lock on the PENDING byte fails once the follower holds it.
        using var probe = new FileStream(_replica.Output, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        Assert.True(SpinWait.SpinUntil(() => Record.Exception(() => LockPendingByte(probe)) is IOException, Patience));
        Assert.Equal((false, 4 * 4096), (applying.IsCompleted, probe.Length));
        reader.Rollback();
        await applying;
        Assert.Equal(("ok", "wal"), (reader.Execute("PRAGMA integrity_check"), reader.Execute("PRAGMA journal_mode")));
        AssertCopyAt(3);
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_interrupted_change_is_invisible_until_the_follower_repeats_it()
    {
        await PublishAsync(1, 2);
        await CatchUpAsync();
        await PublishAsync(3, 3);
        using (var copy = new DatabaseCopy(_replica.Output))
            Assert.Throws<LtxException>(() => copy.Apply(new ShorterAfterRewind(Sync(3))));
        Assert.Equal("ok", LiveDatabase.Shell(_replica.Output, "PRAGMA integrity_check"));
        AssertCopyAt(2);
        await CatchUpAsync();
        AssertCopyAt(3);
    }

    [Fact]
    public async Task A_second_follower_a_shorter_replica_and_a_foreign_database_are_rejected()
    {
        await PublishAsync(1, 2);
        using (var first = new ReplicaFollower(_replica.Store, _replica.Output))
        {
            await first.CatchUpAsync();
            Assert.Contains("already follows", (await Assert.ThrowsAsync<SqliteRestoreException>(CatchUpAsync)).Message);
        }

        File.Delete(_replica.PathOf(0, 2, 2));
        Assert.Contains("ends at", (await Assert.ThrowsAsync<SqliteRestoreException>(CatchUpAsync)).Message);
        File.Delete(_replica.Output + "-txid");
        Assert.Contains("-txid", (await Assert.ThrowsAsync<SqliteRestoreException>(CatchUpAsync)).Message);
    }

    [Fact]
    public async Task Following_reports_a_damaged_file_and_continues_once_it_is_repaired()
    {
        var events = Channel.CreateUnbounded<string>();
        using var stop = new CancellationTokenSource(Patience);
        await PublishAsync(1, 1);
        var options = new SqliteFollowOptions
        {
            Interval = TimeSpan.FromMilliseconds(5),
            Applied = id => events.Writer.TryWrite($"at {id.Value}"),
            Restore = new() { Warning = text => events.Writer.TryWrite(text) },
        };
        var following = SqliteRestore.FollowAsync(_replica.Store, _replica.Output, options, stop.Token);
        Assert.Equal("at 1", await events.Reader.ReadAsync(stop.Token));
        await PageHistory.PutAsync(_replica.Store, Sync(2)[..^1]);
        Assert.Contains("trailer", await events.Reader.ReadAsync(stop.Token));
        AssertCopyAt(1);
        await PublishAsync(2, 2);
        Assert.Equal("at 2", await events.Reader.ReadAsync(stop.Token));
        await stop.CancelAsync();
        await following;
        AssertCopyAt(2);
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, false)]
    [InlineData(4, true)]
    public async Task A_copy_is_rewritten_if_its_TXIDs_were_reused_for_another_history(ulong last, bool restarts)
    {
        await new PageHistory(1) { PageSize = 4096 }.WriteAsync(_replica.Store, 3);
        using var follower = new ReplicaFollower(_replica.Store, _replica.Output);
        await follower.CatchUpAsync();
        if (restarts)
            follower.Dispose();
        await PublishAsync(1, last);
        await (restarts ? CatchUpAsync() : follower.CatchUpAsync());
        AssertCopyAt(last);
    }

    [Fact]
    public async Task A_restarted_follower_does_not_download_what_it_has()
    {
        for (ulong id = 1; id <= 3; id++)
        {
            await PublishAsync(id, id);
            await CatchUpAsync();
            _replica.Damage(0, id, id);
        }

        AssertCopyAt(3);
    }

    private static byte[] Sync(ulong id) => Fixtures.Read($"ltx-v3-block/replica/ltx/0/{LtxFormat.FileName(new(id), new(id))}");

    private static void LockPendingByte(FileStream file)
    {
        if (!OperatingSystem.IsLinux())
            throw new PlatformNotSupportedException();
        file.Lock(LtxFormat.LockOffset, 1);
        file.Unlock(LtxFormat.LockOffset, 1);
    }

    private async Task PublishAsync(ulong first, ulong last)
    {
        for (var id = first; id <= last; id++)
            await PageHistory.PutAsync(_replica.Store, Sync(id));
    }

    private async Task CatchUpAsync()
    {
        using var follower = new ReplicaFollower(_replica.Store, _replica.Output);
        await follower.CatchUpAsync();
    }

    private void AssertCopyAt(ulong id)
    {
        using var copy = CurrentPlatform.Files.OpenHandle(_replica.Output, FileMode.Open, FileAccess.Read);
        var (expected, actual) = (Fixtures.Database("ltx-v3-block", new TxId(id)), new byte[RandomAccess.GetLength(copy)]);
        RandomAccess.Read(copy, actual, 0);
        actual.AsSpan(24, 4).CopyTo(expected.AsSpan(24));
        Assert.Equal(expected, actual);
        Assert.Equal($"{id:x16}\n", File.ReadAllText(_replica.Output + "-txid"));
    }

    /// <summary>Passes the verification, and then ends while its pages are being written.</summary>
    private sealed class ShorterAfterRewind(byte[] file) : MemoryStream(file)
    {
        public override long Position
        {
            set
            {
                SetLength(Length / 2);
                base.Position = value;
            }
        }
    }
}
