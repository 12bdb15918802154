using Cluster.Platform;
using Cluster.Platform.Linux;
using Cluster.Storage.Files;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Segments;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Log.DiskSpace;

/// <summary>Real files, and a housekeeping lane that runs only when a test says so.</summary>
[Trait("Platform", "Linux")]
public sealed class FileReclaimerTests : IDisposable, ILogListener
{
    private const int Step = FileReclaimer.StepBytes, FileBytes = (2 * Step) + 1;

    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly ManualTimeProvider _time = new();
    private readonly ManualScheduler _scheduler;
    private readonly ManualScheduler _housekeeping;
    private readonly StorageEnvironment _environment;
    private readonly FileReclaimer _reclaimer;
    private bool _isShortOfSpace;

    public FileReclaimerTests()
    {
        _scheduler = new ManualScheduler(_time) { Housekeeping = _housekeeping = new ManualScheduler(_time) };
        _environment = StorageEnvironment.ForProcess(_scheduler) with
        {
            Files = new BoundedFileLayer(new PosixFileLayer(), 1000),
            Time = _time,
        };
        _reclaimer = new FileReclaimer(_environment, () => _isShortOfSpace);
        using var file = File.Create(SegmentPath);
        file.SetLength(FileBytes);
    }

    private string SegmentPath => Path.Combine(_folder, new SegmentName(new Lsn(1), new Lsn(2)).ToString());

    /// <summary>The former names of the deleted files that are still open.</summary>
    private string[] Held =>
    [
        .. Directory.GetFiles("/proc/self/fd").Select(link => new FileInfo(link).LinkTarget ?? "")
            .Where(path => path.StartsWith(_folder, StringComparison.Ordinal) && path.EndsWith(" (deleted)", StringComparison.Ordinal)),
    ];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    void ILogListener.Flushed(Lsn through)
    {
    }

    void ILogListener.FlushFailed(Exception cause) => Assert.Fail(cause.ToString());

    [Fact]
    public void A_deleted_file_shrinks_by_one_step_a_round_and_is_then_closed()
    {
        var file = Reclaim();
        Assert.Equal(FileBytes, file.Length);
        _housekeeping.RunRound();
        Assert.Equal(Step + 1, file.Length);
        _housekeeping.RunRound();
        Assert.Equal(1, file.Length);
        _housekeeping.RunRound();
        Assert.Empty(Held);
    }

    [Fact]
    public void A_file_with_a_hard_link_keeps_its_bytes()
    {
        var link = Path.Combine(_folder, "backup");
        Assert.True(Unix.TryLink(SegmentPath, link));
        Reclaim();
        _housekeeping.RunRound();
        Assert.Empty(Held);
        Assert.Equal(FileBytes, new FileInfo(link).Length);
    }

    [Fact]
    public void A_file_that_is_open_elsewhere_keeps_its_bytes()
    {
        using var other = File.OpenHandle(SegmentPath);
        Reclaim();
        _housekeeping.RunRound();
        Assert.Single(Held);
        Assert.Equal(FileBytes, RandomAccess.GetLength(other));
    }

    [Fact]
    public void A_shortage_of_space_frees_a_new_file_at_once()
    {
        _isShortOfSpace = true;
        Reclaim();
        Assert.Empty(Held);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Closing_or_a_shortage_of_space_frees_a_waiting_file_in_one_round(bool closes)
    {
        Reclaim();
        if (closes)
            _reclaimer.Close();
        else
            _isShortOfSpace = true;
        _housekeeping.RunRound();
        Assert.Empty(Held);
    }

    [Fact]
    public void Merged_segments_and_data_files_are_freed_in_steps_by_the_housekeeping()
    {
        using var store = ShardStore.Open(new ShardStoreOptions
        {
            Log = new ShardLogOptions
            {
                Folder = Path.Combine(_folder, "shard-0"),
                Shard = 0,
                ClusterId = LogBench.ClusterId,
                Environment = _environment,
                Listener = this,
                SegmentBytes = 6 << 20,
            },
            Epochs = new EpochDomain(),
            Merge = new MergeOptions { Ratio = 0.1, MinBytes = 1, BytesPerSecond = 1 << 30 },
        });
        store.ReleaseBelow(new Lsn(long.MaxValue));
        for (var i = 0; i < 100 && !(Holds(".seg") && Holds(".dat")); i++)
        {
            // Five values stay, so the data files are larger than a step too.
            store.AppendPut(new Term(1), 0, session: default, BitConverter.GetBytes(Math.Min(i, 5)), new byte[1 << 20]);
            store.RequestFlush();
            for (var round = 0; round < 20; round++)
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
                _scheduler.RunAll();
                store.AdvanceCommit(store.LastLsn);
                store.ReclaimMemory();
            }
        }

        Assert.True(Holds(".seg") && Holds(".dat"));
        _housekeeping.RunRound();
        Assert.True(Holds(".seg") && Holds(".dat"));
        for (var round = 0; round < 100; round++)
            _housekeeping.RunRound();
        Assert.Empty(Held);
        store.Close(Assert.Null);
        _housekeeping.RunAll();
        _scheduler.RunAll();

        bool Holds(string extension) => Held.Any(path => path.Contains(extension, StringComparison.Ordinal));
    }

    private IDataFile Reclaim()
    {
        var file = _environment.Files.Open(SegmentPath, FileOpening.Read);
        _environment.Files.Delete(SegmentPath);
        _reclaimer.Add(file, FileBytes);
        return file;
    }
}
