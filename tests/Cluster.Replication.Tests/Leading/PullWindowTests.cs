using Xunit;

namespace Cluster.Replication.Tests.Leading;

/// <summary>A leader and one follower, with default settings and records of 1,000 bytes. Times are virtual.</summary>
public sealed class PullWindowTests
{
    private const int RecordBytes = 1_000;
    private const long StepMicros = 250;

    private static readonly ReplicaSettings Defaults = new() { ElectionTimeoutMicros = 750_000, AnswerBytesMax = 256 << 10 };

    private readonly PriorityQueue<Action, (long At, long Order)> _link = new();
    private TestReplica _leader = null!, _follower = null!;
    private long _roundTripMicros, _bytesPerSecond, _busyUntil, _order, _longestQueueMicros;
    private int _repliesAhead;

    /// <summary>How many copies of a reply with records arrive.</summary>
    private Func<PullAnswer, int> _copies = static _ => 1;

    [Theory]
    [InlineData(50_000, 200_000)]
    [InlineData(50_000, 12_500_000)]
    [InlineData(300_000, 1_250_000)]
    [InlineData(300_000, 12_500_000)]
    [InlineData(450_000, 12_500_000)]
    [InlineData(5_000, 125_000_000)]
    public void A_follower_catches_up_at_the_links_rate_and_the_queue_stays_short(long roundTripMicros, long bytesPerSecond)
    {
        Start(roundTripMicros, bytesPerSecond);
        Lead(core => core.LeaderAppended(core.Last + 10_000_000, _leader.Now));
        Run(10_000_000);
        (long begin, _longestQueueMicros) = (_follower.Core.Last.Value, 0);

        Run(10_000_000);

        Assert.InRange((_follower.Core.Last.Value - begin) * RecordBytes / 10, bytesPerSecond * 9 / 10, bytesPerSecond * 11 / 10);
        Assert.InRange(_longestQueueMicros, 0, Defaults.ElectionTimeoutMicros);
    }

    [Theory, InlineData(50_000), InlineData(300_000)]
    public void Steady_writes_commit_after_one_round_trip(long roundTripMicros)
    {
        Start(roundTripMicros, 12_500_000);
        Run(5_000_000, appendsPerStep: 1);

        for (int sample = 0; sample < 20; sample++)
        {
            var written = _leader.Core.Last;
            Run(roundTripMicros + 2_000, appendsPerStep: 1);
            Assert.True(_leader.Core.Commit >= written);
        }
    }

    [Theory, InlineData(1_000), InlineData(240_000), InlineData(300_000), InlineData(450_000)]
    public void An_idle_leader_keeps_its_majority(long roundTripMicros)
    {
        Start(roundTripMicros, 12_500_000);

        Run(20_000_000);

        Assert.True(_leader.Core.IsLeading);
        Assert.Equal(_leader.Core.Last, _follower.Core.Commit);
    }

    [Fact]
    public void Records_on_their_way_do_not_count_as_appended()
    {
        Start(300_000, 12_500_000);
        var before = _follower.Core.Last;

        Run(2_000_000, appendsPerStep: 1);

        Assert.InRange(_leader.Core.MemberAt(0).Appended.Value, before.Value + 1, _follower.Core.Last.Value);
    }

    [Fact]
    public void Steady_writes_on_a_short_path_get_one_reply_per_pull()
    {
        Start(2_000, 125_000_000);
        // The first write is a lone one, and the records after it go ahead of its deferred pull (R26).
        Run(10_000, appendsPerStep: 5);
        Assert.Equal(1, _repliesAhead);

        Run(2_000_000, appendsPerStep: 5);

        Assert.Equal(1, _repliesAhead);
        Assert.InRange(_leader.Core.Last - _leader.Core.Commit, 0, 100);
    }

    [Theory, InlineData(0), InlineData(2)]
    public void Lost_and_duplicated_replies_are_noticed_without_a_timeout(int copies)
    {
        Start(50_000, 12_500_000);
        Run(1_000_000, appendsPerStep: 1);
        int faulty = _repliesAhead + 10;
        _copies = reply => reply.IsAhead && _repliesAhead == faulty ? copies : 1;
        Run(10_000, appendsPerStep: 1);

        Run(Defaults.PullTimeoutMicros / 2);

        Assert.True(_repliesAhead > faulty);
        Assert.Equal(_leader.Core.Last, _follower.Core.Last);
    }

    private void Start(long roundTripMicros, long bytesPerSecond, ReplicaSettings? settings = null)
    {
        (_roundTripMicros, _bytesPerSecond) = (roundTripMicros, bytesPerSecond);
        _leader = new TestReplica(TestReplica.Voters(2), 0, settings: settings ?? Defaults).Elect();
        _follower = new TestReplica(TestReplica.Voters(2), 1, settings: settings ?? Defaults) { Now = _leader.Now };
        Lead(core => core.LinkRestored(_follower.Node, _leader.Now));
        Run(2_000_000);
    }

    private void Run(long micros, int appendsPerStep = 0)
    {
        for (long end = _leader.Now + micros; _leader.Now < end; _follower.Now = _leader.Now += StepMicros)
        {
            while (_link.TryPeek(out _, out var next) && next.At <= _leader.Now) _link.Dequeue()();
            if (appendsPerStep > 0) Lead(core => core.LeaderAppended(core.Last + appendsPerStep, _leader.Now));
            Lead(core => core.Tick(_leader.Now));
            Follow(core => core.Tick(_leader.Now));
        }
    }

    private void Lead(Action<ReplicaCore> input)
    {
        foreach (var effect in _leader.Do(input).Effects.ToArray())
        {
            var reply = effect.PullAnswer;
            if (effect.Message is LeaderNotice notice) ToFollower(core => core.Receive(_leader.Node, notice, _leader.Now), _leader.Now);
            if (effect.Kind == EffectKind.SendPullAnswer) ToFollower(core => core.Receive(_leader.Node, reply, _leader.Now), _leader.Now);
            if (effect.Kind == EffectKind.AnswerWithRecords) SendRecords(reply, effect.MaxBytes);
        }

        if (_leader.Core.Flushed < _leader.Core.Last) Lead(core => core.FlushedThrough(core.Last, _leader.Now));
    }

    /// <summary>Records queue up, and all other messages overtake them.</summary>
    private void SendRecords(PullAnswer reply, int maxBytes)
    {
        Assert.True(_leader.Core.TryCompleteAnswer(ref reply, Lsn.Min(reply.After + maxBytes / RecordBytes, _leader.Core.Last)));
        int bytes = (int)(reply.Last - reply.After) * RecordBytes;
        _repliesAhead += reply.IsAhead ? 1 : 0;
        _busyUntil = Math.Max(_busyUntil, _leader.Now) + bytes * 1_000_000L / _bytesPerSecond;
        _longestQueueMicros = Math.Max(_longestQueueMicros, _busyUntil - _leader.Now);
        for (int copy = _copies(reply); copy > 0; copy--) ToFollower(core => core.Receive(_leader.Node, reply, _leader.Now), _busyUntil);
        Lead(core => core.SendsAnswer(_follower.Node, ref reply, bytes, _leader.Now));
    }

    private void Follow(Action<ReplicaCore> input)
    {
        var effects = _follower.Do(input).Effects.ToList();
        effects.AddRange(_follower.Do(core => core.FlushedThrough(core.Last, _leader.Now)).Effects);
        foreach (var effect in effects)
        {
            if (effect.Message is Pull pull) ToLeader(core => core.Receive(_follower.Node, pull, _leader.Now));
            if (effect.Message is Ack ack) ToLeader(core => core.Receive(_follower.Node, ack, _leader.Now));
        }
    }

    private void ToFollower(Action<ReplicaCore> input, long sentAt) =>
        _link.Enqueue(() => Follow(input), (sentAt + _roundTripMicros / 2, _order++));

    private void ToLeader(Action<ReplicaCore> input) => _link.Enqueue(() => Lead(input), (_leader.Now + _roundTripMicros / 2, _order++));
}
