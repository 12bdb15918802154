using Xunit;

namespace Cluster.Replication.Tests;

/// <summary>A follower pulls records of 1,000 bytes over a link that sends one reply after the other.</summary>
public sealed class SlowLinkTests
{
    private const int RecordBytes = 1_000, Seconds = 30;
    private const long StepMicros = 1_000;

    private static readonly Guid Leader = TestReplica.Id(0);
    private static readonly ReplicaSettings Settings = new() { AnswerBytesMax = 256 << 10 };

    private readonly TestReplica _replica = new(TestReplica.Voters(3), 1, TestReplica.Timeline((1, 1)), new Lsn(1), settings: Settings);
    private readonly Queue<(long At, PullAnswer Reply)> _link = new();
    private long _freeAt;
    private int _requested;

    [Theory]
    [InlineData(100_000)]
    [InlineData(200_000)]
    [InlineData(500_000)]
    [InlineData(5_000_000)]
    public void A_follower_catches_up_at_more_than_half_of_the_links_rate(int bytesPerSecond)
    {
        Run(bytesPerSecond);

        Assert.InRange(_replica.Core.Last.Value * RecordBytes / Seconds, bytesPerSecond / 2, bytesPerSecond);
    }

    [Fact]
    public void A_follower_advances_although_the_smallest_reply_takes_longer_than_the_timeout()
    {
        Run(15_000, answersRepetitions: false);

        Assert.InRange(_replica.Core.Last.Value * RecordBytes / Seconds, 15_000 / 2, 15_000);
    }

    [Fact]
    public void Pulls_return_to_full_size_when_the_link_is_fast_again()
    {
        Run(100_000);
        Assert.True(_requested < Settings.AnswerBytesMax);

        Run(5_000_000);
        Assert.Equal(Settings.AnswerBytesMax, _requested);
    }

    /// <param name="answersRepetitions">As leaders up to 0.3.0 do, although an earlier reply still waits in the link.</param>
    private void Run(int bytesPerSecond, bool answersRepetitions = true)
    {
        for (long end = _replica.Now + Seconds * 1_000_000L; _replica.Now < end; _replica.Now += StepMicros)
        {
            long now = _replica.Now;
            _replica.Do(core =>
            {
                if (_link.TryPeek(out var next) && next.At <= now) core.Receive(Leader, _link.Dequeue().Reply, now);
                else if (_link.Count == 0 || now % 300_000 < StepMicros) core.Receive(Leader, TestMessages.Notice(1, now), now);
                else core.Tick(now);
            });
            foreach (var pull in _replica.Sent<Pull>().Select(effect => effect.As<Pull>()))
            {
                _requested = pull.MaxBytes;
                if (!answersRepetitions && _link.Count > 0) continue;
                _freeAt = Math.Max(_freeAt, now) + pull.MaxBytes * 1_000_000L / bytesPerSecond;
                _link.Enqueue((_freeAt, ReplyTo(pull, now)));
            }
        }
    }

    private static PullAnswer ReplyTo(Pull pull, long now) => new()
    {
        Number = pull.Number,
        Term = pull.Term,
        Outcome = PullOutcome.Records,
        After = pull.After,
        Last = pull.After + pull.MaxBytes / RecordBytes,
        Head = new Lsn(int.MaxValue),
        SentAt = now,
    };
}
