using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;
using Xunit;

namespace Cluster.Simulation.CoreTests;

/// <summary>A leader and one follower whose pull waits at the leader. The follower's disk flushes only when a test says so.</summary>
public sealed class LatePullTests
{
    private static readonly ReplicaSettings Level8 = new() { AllowsLevel8 = static () => true };

    private TestReplica _leader = null!, _follower = null!;

    [Fact]
    public void One_pull_after_the_flush_commits_the_records_and_asks_for_more()
    {
        Start(Level8);

        Assert.Empty(ToLeader(ToFollower(_leader.Append(3))).Effects);
        var sent = Flush().Effects.Select(effect => effect.Message).OfType<IShardMessage>().ToList();
        ToLeader(_follower);

        Assert.IsType<Pull>(Assert.Single(sent));
        Assert.Equal(_leader.Core.Last, _leader.Core.Commit);
        Assert.Single(_leader.Append(1).Of(EffectKind.AnswerWithRecords));
    }

    [Fact]
    public void A_read_is_confirmed_while_the_followers_flush_is_still_to_come()
    {
        Start(Level8);
        ToFollower(_leader.Append(3));

        ToLeader(ToFollower(_leader.Do(core => core.RequestRead(_leader.Now))));

        Assert.Single(_leader.Of(EffectKind.ReadsConfirmed));
        Assert.True(_follower.Core.Flushed < _follower.Core.Last);
    }

    [Fact]
    public void A_read_is_confirmed_although_its_notice_overtakes_the_records()
    {
        Start(Level8);
        var reply = _leader.Append(3).CompleteLastAnswer(_leader.Core.Last);

        ToLeader(ToFollower(_leader.Do(core => core.RequestRead(_leader.Now))));

        Assert.Single(_leader.Of(EffectKind.ReadsConfirmed));
        Assert.Single(_follower.Do(core => core.Receive(_leader.Node, reply, _follower.Now)).Sent<Pull>());
    }

    [Fact]
    public void A_follower_whose_disk_hangs_pulls_within_a_heartbeat()
    {
        Start(Level8);
        ToFollower(_leader.Append(3));

        var pull = _follower.TickAfter(Level8.HeartbeatMicros / 4).Last<Pull>();

        Assert.Equal(_leader.Core.Last, pull.After);
        Assert.Equal(_leader.Core.Last - 3, pull.Durable);
    }

    [Fact]
    public void A_follower_that_is_behind_pulls_without_waiting_for_its_flush()
    {
        Start(Level8);
        var reply = _leader.Append(3).CompleteLastAnswer(_leader.Core.Last - 1);

        Assert.Single(_follower.Do(core => core.Receive(_leader.Node, reply, _follower.Now)).Sent<Pull>());
    }

    [Fact]
    public void Below_level_8_a_follower_pulls_at_once_and_acknowledges_later()
    {
        Start(new ReplicaSettings());

        Assert.Single(ToFollower(_leader.Append(3)).Sent<Pull>());
        Assert.Single(Flush().Sent<Ack>());
    }

    private void Start(ReplicaSettings settings)
    {
        _leader = new TestReplica(TestReplica.Voters(2), 0, settings: settings).Elect();
        _follower = new TestReplica(TestReplica.Voters(2), 1, settings: settings) { Now = _leader.Now };
        ToLeader(ToFollower(_leader.Do(core => core.LinkRestored(_follower.Node, _leader.Now))));
        ToLeader(ToFollower(_leader));
        ToLeader(Flush());
        while (_leader.Of(EffectKind.SendPullAnswer).Count > 0) ToLeader(ToFollower(_leader));
        Assert.Equal(_leader.Core.Last, _leader.Core.Commit);
    }

    private TestReplica Flush() => _follower.Do(core => core.FlushedThrough(core.Last, _follower.Now));

    /// <summary>Delivers what the leader's last input has sent, and returns the follower.</summary>
    private TestReplica ToFollower(TestReplica leader) => _follower.Do(core =>
    {
        foreach (var effect in leader.Effects)
        {
            if (effect.Message is LeaderNotice notice) core.Receive(leader.Node, notice, leader.Now);
            if (effect.Kind == EffectKind.SendPullAnswer) core.Receive(leader.Node, effect.PullAnswer, leader.Now);
            if (effect.Kind != EffectKind.AnswerWithRecords) continue;
            var reply = leader.CompleteLastAnswer(leader.Core.Last);
            leader.Core.AnswerSent(_follower.Node, reply, 100, leader.Now);
            core.Receive(leader.Node, reply, leader.Now);
        }
    });

    /// <summary>The same in the other direction. The leader has flushed its own log by then.</summary>
    private TestReplica ToLeader(TestReplica follower) => _leader.Do(core =>
    {
        core.FlushedThrough(core.Last, follower.Now);
        foreach (var effect in follower.Effects)
        {
            if (effect.Message is Pull pull) core.Receive(follower.Node, pull, follower.Now);
            if (effect.Message is Ack ack) core.Receive(follower.Node, ack, follower.Now);
        }
    });
}
