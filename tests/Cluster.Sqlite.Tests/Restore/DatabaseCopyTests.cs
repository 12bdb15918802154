using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Restore;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public sealed class DatabaseCopyTests : IDisposable
{
    private const string State = "SELECT count(*) || ' ' || total(length(v)) || ' ' || total(unicode(hex(substr(v, -1)))) FROM t";

    private readonly PageChecksums _checksums = PageChecksums.CreateTemporary(null);

    public void Dispose() => _checksums.Dispose();

    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    [InlineData(65536)]
    public void Overlapping_readers_keep_their_states_and_do_not_hold_back_a_change(int pageSize)
    {
        using var source = new LiveDatabase(pageSize);
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        string path = source.PathOf("copy.db");
        using var copy = new DatabaseCopy(path);
        Ship(capture, copy);
        using SqliteConnection even = SqliteConnection.Open(path, TimeSpan.Zero), odd = SqliteConnection.Open(path, TimeSpan.Zero);
        var random = new Random(pageSize);
        even.BeginRead();
        for (int round = 0; round < 30; round++)
        {
            var (older, newer) = round % 2 == 0 ? (even, odd) : (odd, even);
            string? before = source.Run(State);
            source.Insert(random.Next(1, 150));
            source.Run($"DELETE FROM t WHERE id % 3 = {random.Next(3)}{(round % 7 == 0 ? "; VACUUM" : "")}");
            Ship(capture, copy);
            newer.BeginRead();
            Assert.Equal((before, source.Run(State)), (older.Execute(State), newer.Execute(State)));
            older.Rollback();
        }

        source.AssertEquals(path);

        // After a crash SQLite rebuilds the index from the frames.
        foreach (string suffix in (string[])["", "-wal"]) File.Copy(path + suffix, source.PathOf("crashed.db" + suffix));
        source.AssertEquals(source.PathOf("crashed.db"));
    }

    [Fact]
    public void A_deferred_backfill_shows_readers_each_change_at_once_and_completes_the_file_later()
    {
        using var source = new LiveDatabase();
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        string path = source.PathOf("copy.db");
        using var copy = new DatabaseCopy(path) { DefersBackfill = true };
        Ship(capture, copy);
        using var reader = SqliteConnection.Open(path, TimeSpan.Zero);
        long bytes = new FileInfo(path).Length;

        source.Insert(50);
        Ship(capture, copy);

        Assert.Equal(source.Run(State), reader.Execute(State));
        Assert.Equal(bytes, new FileInfo(path).Length);
        copy.Backfill();
        File.Copy(path, source.PathOf("alone.db"));
        source.AssertEquals(source.PathOf("alone.db"));
    }

    [Fact]
    public void A_reader_in_the_same_process_keeps_its_lock_when_the_copy_is_closed()
    {
        using var source = new LiveDatabase();
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        string path = source.PathOf("copy.db");
        var copy = new DatabaseCopy(path);
        Ship(capture, copy);
        using var reader = SqliteConnection.OpenWal(path, TimeSpan.Zero);
        copy.Dispose();
        Assert.Contains("locked", LiveDatabase.Shell(path, "PRAGMA journal_mode=delete"));
    }

    [Fact]
    public async Task A_full_WAL_restarts_without_a_moment_free_of_readers()
    {
        using var source = new LiveDatabase();
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        string path = source.PathOf("copy.db");
        using var copy = new DatabaseCopy(path) { WalBytesMax = 4 << 20 };
        Ship(capture, copy);
        using SqliteConnection even = SqliteConnection.Open(path, TimeSpan.Zero), odd = SqliteConnection.Open(path, TimeSpan.Zero);
        even.BeginRead();
        source.Insert(1100);
        Ship(capture, copy);
        source.Insert();
        var shipping = Task.Run(() => Ship(capture, copy));
        Assert.True(SpinWait.SpinUntil(ReadInTurns, LiveDatabase.Patience));
        await shipping;
        Assert.InRange(new FileInfo(path + "-wal").Length, 1, 100_000);
        source.AssertEquals(path);

        bool ReadInTurns()
        {
            odd.BeginRead();
            even.BeginRead();
            return shipping.IsCompleted;
        }
    }

    [Theory]
    [InlineData(4096, 0)]
    [InlineData(4096, 100)]
    [InlineData(4096, 4096)]
    [InlineData(1024, 1024)]
    public void A_full_copy_replaces_a_damaged_file_of_any_page_size(int pageSize, int damagedAt)
    {
        using LiveDatabase source = new(), old = new(pageSize);
        source.Insert(5);
        old.Insert(9);
        old.Close();
        using (var file = File.OpenHandle(old.Path, FileMode.Open, FileAccess.Write)) RandomAccess.Write(file, "damage"u8, damagedAt);
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        using var copy = new DatabaseCopy(old.Path);
        Ship(capture, copy);
        source.AssertEquals(old.Path);
    }

    [Fact]
    public void Another_page_size_is_refused_while_a_connection_is_open_and_applied_once_that_is_closed()
    {
        using LiveDatabase source = new(), old = new(8192);
        source.Insert(5);
        old.Insert(9);
        using var capture = DatabaseCapture.Open(source.Path, TimeSpan.Zero, _checksums);
        using var copy = new DatabaseCopy(old.Path);
        Assert.Contains("close its connections", Assert.Throws<IOException>(() => Ship(capture, copy)).Message);
        Assert.Equal("9", old.Run("SELECT count(*) FROM t"));
        old.Close();
        Ship(capture, copy);
        source.AssertEquals(old.Path);
    }

    private static void Ship(DatabaseCapture capture, DatabaseCopy copy) => Assert.True(capture.Capture(change =>
    {
        using var file = new MemoryStream();
        change.WriteLtx(file, 2, 2, DateTimeOffset.UnixEpoch);
        file.Position = 0;
        copy.Apply(file);
    }));
}
