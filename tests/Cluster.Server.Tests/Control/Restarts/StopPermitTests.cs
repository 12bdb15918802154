using Cluster.Replication;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Tests.Control.Health;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Server.Tests.Control.Restarts;

/// <summary>Clusters are written as for <see cref="ClusterHealthTests.Of"/>. The first node wants to stop.</summary>
public sealed class StopPermitTests(ITestOutputHelper output)
{
    [Fact]
    public Task No_interleaving_of_three_stoppers_takes_a_majority_unless_they_ask_before_they_announce() => ExploreAsync("+++ +++", 1);

    [Theory]
    [InlineData("+++++ +++++")]
    [InlineData("+++++ +++.. +..++ +.++.")]
    public Task No_interleaving_of_five_stoppers_takes_a_majority_unless_they_ask_before_they_announce(string shards) =>
        ExploreAsync(shards, 2);

    [Theory]
    [InlineData("+++ +++", "quorum", null)]
    [InlineData("++? ++?", "quorum", "too few replicas can store a write (shards meta, 0); not in service: n2")]
    [InlineData("+++ +bb", "quorum", "not in service: n1, n2")]
    [InlineData("+++ w+?", "quorum", "no leader is reachable")]
    [InlineData("+++ d++", "quorum", "files are damaged")]
    [InlineData("+++ ++r", "quorum", "n2 still rebuilds")]
    [InlineData("+ +", "quorum", null)]
    [InlineData("++ +b", "quorum", null)]
    [InlineData("w?? w??", "quorum", null)]
    [InlineData("x+? x+?", "quorum", null)]
    [InlineData("+++ +++", "all", null)]
    [InlineData("+++ +++", "regions 2", null)]
    [InlineData("++s ++s", "all", "not in service: n2")]
    [InlineData("+++++ ++++s", "ack-n 3", "not in service: n4")]
    public void A_node_waits_only_for_what_waiting_can_bring(string shards, string policy, string? obstacle)
    {
        Assert.True(WritePolicy.TryParse(policy, out var parsed));
        var health = ClusterHealthTests.Of(shards) with { Policies = [parsed] };
        Assert.Contains(obstacle ?? "permitted", health.WhyWaitToStop(health.Nodes[0].Id) ?? "permitted");
    }

    [Fact]
    public async Task A_node_that_meets_another_announcement_takes_its_own_back_and_a_permit_stays()
    {
        var survey = new ScriptedSurvey("+++ +++", "ss+ ss+", "+++ +++");
        var permit = new StopPermit(survey, TimeProvider.System);
        Assert.Contains("not in service: n1", await permit.TryAsync());
        Assert.Equal(["ask", "announce", "ask", "withdraw"], survey.Steps);
        Assert.Null(await permit.TryAsync());
        Assert.Null(await permit.TryAsync());
        Assert.Equal(["ask", "announce", "ask"], survey.Steps[4..]);
    }

    [Theory]
    [InlineData(true, 20, "all running voters are to stop")]
    [InlineData(false, 600, "the wait has ended")]
    public async Task Without_a_permit_a_node_stops_soon_only_if_all_others_wait_too(bool allWait, int seconds, string cause)
    {
        var time = new HastyTime();
        var permit = new StopPermit(new ScriptedSurvey("++? ++?") { AllWait = allWait }, time);
        List<string> obstacles = [];
        Assert.StartsWith(cause, await permit.WaitAsync(TimeSpan.FromMinutes(10), obstacles.Add, CancellationToken.None));
        Assert.InRange(time.GetElapsedTime(0).TotalSeconds, seconds, seconds + 1);
        Assert.Single(obstacles);
        Assert.True(permit.WaitsToStop);
    }

    /// <summary>The order of the steps is taken from the shipped code. An earlier question can only hold a node back.</summary>
    private async Task ExploreAsync(string shards, int stoppedAtOnce)
    {
        var survey = new ScriptedSurvey(shards);
        Assert.Null(await new StopPermit(survey, TimeProvider.System).TryAsync());
        bool announcesFirst = survey.Steps.IndexOf("announce") < survey.Steps.LastIndexOf("ask");
        var shipped = new Stoppers(shards, announcesFirst).Explore();
        output.WriteLine($"{shipped}");
        Assert.Equal((false, stoppedAtOnce), (shipped.LosesMajority, shipped.StoppedAtOnce));
        Assert.True(new Stoppers(shards, announcesFirst: false).Explore().LosesMajority);
    }

    /// <summary>The last of the clusters answers all further questions.</summary>
    private sealed class ScriptedSurvey(params string[] clusters) : IStopSurvey
    {
        private int _asked;

        public List<string> Steps { get; } = [];

        public bool AllWait { get; init; }

        public Guid Self => ClusterHealthTests.Of(clusters[0]).Nodes[0].Id;

        public void Announce(bool isStopping) => Steps.Add(isStopping ? "announce" : "withdraw");

        public Task<StopView> AskAsync()
        {
            Steps.Add("ask");
            return Task.FromResult(new StopView(ClusterHealthTests.Of(clusters[Math.Min(_asked++, clusters.Length - 1)]), AllWait));
        }
    }

    /// <summary>Leaps to the end of each pause.</summary>
    private sealed class HastyTime : TimeProvider
    {
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Add(ref _ticks, dueTime.Ticks);
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
