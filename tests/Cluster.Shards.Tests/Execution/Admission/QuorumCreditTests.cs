using System.Runtime.CompilerServices;
using Cluster.Shards.Execution.Admission;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Admission;

/// <summary>Simulated time. Each test sets the demand and the quorum's rate, in bytes per second.</summary>
public sealed class QuorumCreditTests
{
    private const long Floor = 100_000, LagMax = 1_000_000, StepsPerSecond = 50, RecordBytes = 1_000;

    private readonly WriteCredit _credit = CreditOf(LagMax);
    private long _now = 1, _appended, _waiting, _waitingMax;

    [Fact]
    public void Bursts_that_commit_after_a_long_round_trip_open_the_window()
    {
        var credit = new WriteCredit(new ShardSettings(), new());
        long appended = 0, waiting = 0;
        for (long now = 0; now < 3_000_000; now += 300_000)
        {
            credit.Measure(appended, waiting = 0, now);
            while (credit.QuorumAdmits(waiting)) credit.Measure(appended += 4096, waiting += 4096, now);
        }

        Assert.InRange(waiting, 32 << 20, 64 << 20);
    }

    [Fact]
    public void A_quorum_that_keeps_up_causes_no_throttling()
    {
        Run(seconds: 10, demand: 50_000_000, quorum: 60_000_000);
        Assert.Equal(0, _credit.ThrottledMicros);
        Assert.InRange(_appended, 495_000_000, 500_000_000);
    }

    [Theory]
    [InlineData(250_000)]
    [InlineData(4_000_000)]
    public void Overload_keeps_the_quorum_busy_with_a_backlog_that_commits_in_time(long quorum)
    {
        Run(seconds: 20, demand: 500_000_000, quorum);
        Assert.True(_credit.IsQuorumSlow);
        Assert.InRange(_waitingMax, 0, quorum / 2);
        Assert.InRange(_appended - _waiting, 19 * quorum, 20 * quorum);
    }

    [Fact]
    public void A_burst_after_a_quiet_spell_does_not_rely_on_the_earlier_rate()
    {
        Run(seconds: 2, demand: 100_000_000, quorum: 50_000_000);
        Run(seconds: 2, demand: 0, quorum: 50_000_000);
        Run(seconds: 5, demand: 100_000_000, quorum: 0);
        Assert.Equal(Floor, _waiting);
    }

    [Fact]
    public void Throttling_ends_when_the_quorum_keeps_up()
    {
        Run(seconds: 5, demand: 20_000_000, quorum: 1_000_000);
        Assert.True(_credit.IsQuorumSlow);
        Run(seconds: 2, demand: 20_000_000, quorum: 50_000_000);
        Assert.False(_credit.IsQuorumSlow);
    }

    [Fact]
    public void A_target_of_zero_disables_throttling() => Assert.True(CreditOf(lagMicrosMax: 0).QuorumAdmits(1 << 30));

    [Theory]
    [InlineData(4)]
    [InlineData(48)]
    public void Overloaded_shards_that_share_a_slow_link_commit_every_write_within_half_of_the_timeout(int shards)
    {
        const long LinkBytesPerSecond = 1 << 20, Bytes = 4096, RecordMicros = Bytes * 1_000_000 / LinkBytesPerSecond;
        var (settings, node) = (new ShardSettings(), new StrongBox<int>());
        WriteCredit[] credits = [.. Enumerable.Range(0, shards).Select(_ => new WriteCredit(settings, node))];
        long[] appended = new long[shards], waiting = new long[shards];
        var link = new Queue<(int Shard, long At)>();
        for (long now = 0; now < 30_000_000; now += RecordMicros)
        {
            for (int shard = 0; shard < shards; shard++)
            {
                for (; credits[shard].QuorumAdmits(waiting[shard]); link.Enqueue((shard, now)))
                    credits[shard].Measure(appended[shard] += Bytes, waiting[shard] += Bytes, now);
            }

            var (committed, at) = link.Dequeue();
            credits[committed].Measure(appended[committed], waiting[committed] -= Bytes, now + RecordMicros);
            Assert.InRange(now - at, 0, settings.WriteTimeout.TotalMicroseconds / 2);
        }

        Assert.All(appended, bytes => Assert.True(bytes > 30 * LinkBytesPerSecond / shards / 3));
        foreach (var credit in credits) credit.EndLeadership();
        Assert.Equal(0, node.Value);
    }

    private static WriteCredit CreditOf(long lagMicrosMax) =>
        new(new ShardSettings { CommitLagMax = TimeSpan.FromMicroseconds(lagMicrosMax), BacklogBytesMin = Floor }, new());

    private void Run(int seconds, long demand, long quorum)
    {
        for (int step = 0; step < seconds * StepsPerSecond; step++)
        {
            long wanted = demand / StepsPerSecond;
            for (; wanted > 0 && _credit.QuorumAdmits(_waiting); wanted -= RecordBytes)
                (_appended, _waiting) = (_appended + RecordBytes, _waiting + RecordBytes);
            _credit.Measure(_appended, _waiting, _now);
            _waitingMax = Math.Max(_waitingMax, _waiting);
            (_now, _waiting) = (_now + 1_000_000 / StepsPerSecond, Math.Max(0, _waiting - quorum / StepsPerSecond));
            _credit.Measure(_appended, _waiting, _now);
            _credit.Update(resync: null, _appended, _now);
        }
    }
}
