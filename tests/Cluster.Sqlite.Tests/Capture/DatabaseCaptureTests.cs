using Cluster.Sqlite.Capture;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public sealed class DatabaseCaptureTests : IDisposable
{
    private readonly LiveDatabase _database = new();
    private readonly MemoryStream _copy = new();
    private readonly PageChecksums _checksums = PageChecksums.CreateTemporary(null);
    private CapturePosition _position;
    private int _fullCopies;

    public void Dispose()
    {
        _checksums.Dispose();
        _database.Dispose();
    }

    [Theory]
    [InlineData(1, 512)]
    [InlineData(2, 4096)]
    [InlineData(3, 65536)]
    public void Checkpoints_of_every_mode_lose_no_commit_and_cause_no_full_copy(int seed, int pageSize)
    {
        using var database = new LiveDatabase(pageSize);
        using var capture = DatabaseCapture.Open(database.Path, TimeSpan.Zero, _checksums);
        var random = new Random(seed);
        string[] modes = ["PASSIVE", "FULL", "RESTART", "TRUNCATE"];
        HashSet<ulong> salts = [];
        for (int step = 1; step <= 600; step++)
        {
            switch (random.Next(15))
            {
                case < 3: database.Insert(random.Next(1, 4)); break;
                case 3: database.Run($"DELETE FROM t WHERE id % 5 = {random.Next(5)}{(random.Next(4) == 0 ? "; VACUUM" : "")}"); break;
                case < 7: database.Run($"PRAGMA wal_checkpoint({modes[random.Next(4)]})"); break;
                case 7: capture.Checkpoint(truncate: random.Next(2) == 0, Apply); break;
                case < 11: capture.FollowRestart(); break;
                default: capture.Capture(Apply); break;
            }

            salts.Add(_position.Salt);
            if (step % 50 != 0) continue;
            capture.Capture(Apply);
            AssertCopyEquals(database);
        }

        Assert.Equal(1, _fullCopies);
        if (Loops.AreFull) Assert.True(salts.Count > 20, $"the WAL restarted only {salts.Count} times");
    }

    [Fact]
    public void A_checkpoint_captures_the_commits_since_the_last_capture_and_restarts_the_WAL()
    {
        using var capture = Open();
        _database.Insert(100);
        Assert.True(capture.Checkpoint(truncate: false, Apply));
        AssertCopyEquals(_database);
        _database.Insert();
        capture.Capture(Apply);
        Assert.InRange(capture.WalFrames, 1u, 5u);
    }

    [Fact]
    public void A_change_that_was_not_stored_survives_checkpoints()
    {
        using var capture = Open();
        for (int i = 0; i < 4; i++)
        {
            _database.Insert(5);
            for (int attempt = 0; attempt < 2; attempt++)
            {
                Assert.Throws<IOException>(() => capture.Capture(_ => throw new IOException("full")));
                _database.Run("PRAGMA wal_checkpoint(TRUNCATE)");
            }
        }

        capture.Capture(Apply);
        AssertCopyEquals(_database);
    }

    [Fact]
    public void Frames_of_an_open_transaction_are_not_captured()
    {
        using var capture = Open();
        _database.Run("PRAGMA cache_size=1; BEGIN IMMEDIATE");
        _database.Insert(100);
        Assert.True(capture.WalFileBytes > 100_000);
        Assert.False(capture.Capture(Apply));
        _database.Run("ROLLBACK");
        _database.Insert();
        Assert.True(capture.Capture(Apply));
        AssertCopyEquals(_database);
    }

    [Fact]
    public void A_commit_that_a_killed_writer_did_not_publish_is_not_captured()
    {
        using var capture = Open();
        using var index = File.OpenHandle(_database.Path + "-shm", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        byte[] headers = new byte[96];
        RandomAccess.Read(index, headers, 0);
        LiveDatabase.Shell(_database.Path, "CREATE TABLE unpublished(x)");
        RandomAccess.Write(index, headers, 0);

        Assert.False(capture.Capture(Apply));
        _database.Insert();
        capture.Capture(Apply);
        AssertCopyEquals(_database);
    }

    [Theory]
    [InlineData("SELECT 1", 1)]
    [InlineData("PRAGMA wal_checkpoint(RESTART)", 2)]
    [InlineData("PRAGMA wal_checkpoint(TRUNCATE)", 2)]
    public void A_resume_is_a_full_copy_if_a_restart_of_the_WAL_hid_commits(string meanwhile, int fullCopies)
    {
        _database.Insert(20);
        Open().Dispose();
        _database.Insert(5);
        _database.Run("UPDATE t SET v = randomblob(3000) WHERE id = 1");
        _database.Run(meanwhile);
        _database.Insert();
        using var capture = Open(_position);
        AssertCopyEquals(_database);
        Assert.Equal(fullCopies, _fullCopies);
    }

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(1, 30, 1)]
    [InlineData(2, 1, 2)]
    public void A_resume_crosses_a_restart_if_the_WAL_has_every_changed_page(int restarts, int rows, int fullCopies)
    {
        _database.Insert(50);
        _database.Run("PRAGMA wal_checkpoint");
        _database.Insert(20);
        Open().Dispose();
        for (int i = 0; i < restarts; i++)
        {
            _database.Run($"PRAGMA wal_checkpoint; UPDATE t SET v = randomblob(3000) WHERE id = {i + 1}");
            _database.Insert(rows);
        }

        using var capture = Open(_position);
        AssertCopyEquals(_database);
        Assert.Equal(fullCopies, _fullCopies);
    }

    [Fact]
    public void A_pin_that_followed_a_restart_protects_the_frames_before_it()
    {
        using var capture = Open();
        capture.Checkpoint(truncate: false, Apply);
        _database.Insert(10);
        capture.FollowRestart();
        capture.FollowRestart();
        Assert.Equal("0", _database.Run("PRAGMA wal_checkpoint(FULL)"));
        Assert.Equal("1", _database.Run("PRAGMA wal_checkpoint(TRUNCATE)"));
        capture.Capture(Apply);
        AssertCopyEquals(_database);
    }

    [Fact]
    public void A_resume_detects_frames_that_were_lost_and_rewritten_with_the_same_salts()
    {
        _database.Run("CREATE TABLE u(v); PRAGMA wal_checkpoint(TRUNCATE); INSERT INTO t(v) VALUES(1)");
        using (var first = Open())
        {
            long length = first.WalFileBytes;
            _database.Run("INSERT INTO u VALUES('lost')");
            _database.Insert(5);
            first.Capture(Apply);
            _database.Close();
            first.Abandon();
            using var wal = File.OpenWrite(_database.Path + "-wal");
            wal.SetLength(length);
        }

        ulong salt = _position.Salt;
        _database.Insert(10);
        using var second = Open(_position);
        Assert.Equal((salt, 2), (_position.Salt, _fullCopies));
        AssertCopyEquals(_database);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Commits_are_not_lost_if_a_checkpoint_ignores_the_pin(bool isBackfilled)
    {
        _database.Run("CREATE TABLE u(v)");
        _database.Insert(5);
        _database.Close();
        using var capture = Open();
        _database.Insert();
        capture.Capture(Apply);
        if (isBackfilled) capture.Checkpoint(truncate: false, Apply);

        // Closing a descriptor drops the locks of the process, as a second SQLite library does.
        File.OpenHandle(_database.Path + "-shm").Dispose();
        LiveDatabase.Shell(_database.Path, "UPDATE t SET v = zeroblob(3000); PRAGMA wal_checkpoint(TRUNCATE); INSERT INTO u VALUES(1)");

        // The file system's clock may not have advanced.
        File.SetLastWriteTimeUtc(_database.Path, DateTime.UnixEpoch);
        capture.FollowRestart();
        capture.Capture(Apply, audit: false);
        AssertCopyEquals(_database);
    }

    [Fact]
    public void A_snapshot_keeps_its_commit_while_the_database_changes()
    {
        using var capture = Open();
        _database.Insert(20);
        capture.Checkpoint(truncate: true, Apply);
        var (pages, reader) = capture.Snapshot(Apply);
        byte[] expected = _copy.ToArray();
        using (reader)
        {
            _database.Run("DELETE FROM t; VACUUM");
            Assert.False(capture.Checkpoint(truncate: true, Apply));
            Apply(pages);
        }

        Assert.Equal(expected, _copy.ToArray());
    }

    [Fact]
    public void The_locks_of_the_application_outlive_a_capture_in_its_process()
    {
        _database.Run("BEGIN IMMEDIATE");
        Assert.True(SqliteConnection.IsDatabase(_database.Path));
        Open().Dispose();
        Assert.Contains("locked", LiveDatabase.Shell(_database.Path, "INSERT INTO t(v) VALUES(1)"));

        // Without the lock on the database file, the other process would have taken itself for the last and deleted the WAL.
        Assert.True(File.Exists(_database.Path + "-wal"));
    }

    [Fact]
    public void A_page_map_that_is_too_small_still_finds_the_newest_frame_of_every_page()
    {
        _database.Insert(60);
        for (int i = 0; i < 7; i++) _database.Run($"UPDATE t SET v = randomblob(3000) WHERE id % 7 = {i}");
        using var wal = File.OpenRead(_database.Path + "-wal");
        var reader = SqliteWalReader.Open(wal)!;
        SortedDictionary<uint, byte[]> expected = [], found = [];
        while (reader.TryRead(out var frame)) expected[frame.PageNumber] = frame.Page.ToArray();

        wal.Position = 0;
        var map = new WalPageMap(wal, 4096, 0, reader.Frames, entriesMax: 8);
        Assert.True(map.TryLoad(reader.Salt, reader.Checksum));
        for (uint page = map.Seek(1); page != uint.MaxValue; page = map.Seek(page + 1)) map.ReadCurrent(found[page] = new byte[4096]);
        Assert.Equal(expected, found);
    }

    private DatabaseCapture Open(CapturePosition? resume = null)
    {
        var capture = DatabaseCapture.Open(_database.Path, TimeSpan.Zero, _checksums, resume);
        capture.Capture(Apply);
        return capture;
    }

    private void Apply(DatabaseChange change)
    {
        _position = change.Position;
        if (change.FullCopyReason is not null) _fullCopies++;
        _copy.SetLength(change.Commit * change.PageSize);
        change.ReadPages((number, page) => page.CopyTo(_copy.GetBuffer().AsSpan((int)(number - 1) * page.Length)));
    }

    private void AssertCopyEquals(LiveDatabase database)
    {
        File.WriteAllBytes(database.PathOf("copy.db"), _copy.ToArray());
        database.AssertEquals(database.PathOf("copy.db"));
    }
}
