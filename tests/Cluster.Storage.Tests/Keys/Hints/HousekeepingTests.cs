using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Hints;

/// <summary>The writer's lane and the housekeeping lane run apart. Each of three sealed segments takes several steps to hint.</summary>
public sealed class HousekeepingTests : IDisposable
{
    private readonly HintBench _bench = new(new LogBench(1) { SegmentBytes = 1 << 20 });
    private readonly ManualScheduler _housekeeping;

    public HousekeepingTests()
    {
        _bench.Bench.Scheduler.Housekeeping = _housekeeping = new ManualScheduler(_bench.Bench.Time);
        for (_bench.Open(); _bench.SealedSegments.Length < 3; _bench.Flush())
            _bench.Store.AppendPut(_bench.Bench.Term, 1, session: default, "k"u8, new byte[50_000]);
        _bench.Store.AdvanceCommit(_bench.Store.LastLsn);
    }

    private bool HasPartialHint =>
        _bench.Bench.Files.ListFiles(LogBench.Folder).Any(static name => name.EndsWith(".tmp", StringComparison.Ordinal));

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void The_writer_leaves_hints_to_the_housekeeping()
    {
        Assert.Empty(_bench.Idle().HintFiles);
        FinishHousekeeping();
        Assert.Equal(3, _bench.HintFiles.Length);
    }

    [Fact]
    public void The_writer_unlinks_a_released_segment_and_the_housekeeping_closes_it()
    {
        var oldest = _bench.Store.Log.Segments[0];
        Release();
        Assert.True(oldest.TryAcquire());
        oldest.Release();
        FinishHousekeeping();
        Assert.False(oldest.TryAcquire());
    }

    [Fact]
    public void A_segment_that_is_released_while_it_is_hinted_leaves_no_hint()
    {
        _housekeeping.RunRound();
        Assert.True(HasPartialHint);
        Release();
        FinishHousekeeping();
        Assert.Single(_bench.HintFiles);
    }

    [Fact]
    public void A_store_closes_only_after_its_hint_has_stopped()
    {
        var isClosed = false;
        _housekeeping.RunRound();
        _bench.Store.Close(error => isClosed = error is null);
        _bench.Idle();
        Assert.Equal((false, true), (isClosed, HasPartialHint));
        FinishHousekeeping();
        _bench.Idle();
        Assert.Equal((true, false), (isClosed, HasPartialHint));
    }

    private void Release()
    {
        Assert.Null(_bench.Bench.Wait(done => _bench.Store.Log.ReleaseBelow(_bench.Store.LastLsn, done)));
        Assert.Single(_bench.SealedSegments);
    }

    private void FinishHousekeeping()
    {
        for (var i = 0; i < 100; i++)
        {
            _bench.Bench.Time.Advance(TimeSpan.FromMilliseconds(2));
            _housekeeping.RunAll();
        }
    }
}
