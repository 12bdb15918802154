using Cluster.Node.Verbs.Administration;
using Cluster.Server.Api.Overview;
using Cluster.Server.Tests.Control.Health;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Xunit;

namespace Cluster.Server.Tests.Api.Overview;

public sealed class OverviewTests
{
    private static readonly Guid[] Ids = [.. Enumerable.Range(1, 5).Select(number => new Guid(number, 0, 0, new byte[8]))];

    [Fact]
    public void Changes_between_views_become_one_event_for_all_their_shards()
    {
        var events = new ClusterEvents();
        events.Observe(ViewOf("LFF LFF"), new HashSet<Guid>(), DateTime.UnixEpoch);
        events.Observe(ViewOf("xLF xLF"), new HashSet<Guid> { Ids[0] }, DateTime.UnixEpoch);
        events.Observe(ViewOf("FFL FLFn"), new HashSet<Guid>(), DateTime.UnixEpoch);
        Assert.Equal(
            [
                "lost n0 is unreachable", "leader shards 0, 1: n1 took over from n0", "node n0 is back",
                "leader shard 0: n2 took over from n1", "move shard 1: replica added on n3",
            ],
            events.Recent.Reverse().Select(happened => $"{happened.Kind} {happened.Text}"));
    }

    [Theory]
    [InlineData(0, 0, 0, null)]
    [InlineData(0, 10, 0, 1.5)]
    [InlineData(10, 10, 0, 1.0)]
    [InlineData(1, 0, 9, 2.0)]
    public void The_median_is_interpolated_within_its_bucket(long low, long high, long beyond, double? millis) =>
        Assert.Equal(millis, NodeRecorder.QuantileMillis([1000, 2000], [low, high, beyond], 0.5));

    [Fact]
    public void A_series_keeps_a_day_of_means_peaks_and_true_quantiles()
    {
        var series = new SampleSeries(TimeSpan.FromMinutes(5), TimeSpan.FromDays(1), [1000, 2000], ReadingAt(0));
        const int End = 2 * 86_400 + 10;
        for (int second = 2; second <= End; second += 2) series.Add(ReadingAt(second));

        var all = series.Last(long.MaxValue, TimeSpan.FromSeconds(End));
        Assert.InRange(all.Length, 288, 292);
        Assert.InRange(all[0].AgeMs, 86_400_000, 87_400_000);
        Assert.Equal(new UsageSample(10_000, CommandsPerSecond: 10, MedianMs: 1, P99Ms: 1.98, MemoryBytes: 900, DiskBytes: 7, 25), all[^2]);
        Assert.Equal((0, 100), (all[^1].AgeMs, all[^1].MemoryBytes));
        Assert.Equal([all[^1] with { AgeMs = 1000 }], series.Last(0, TimeSpan.FromSeconds(End + 1)));

        // In each five minutes, the commands of the first half are fast and the others slow.
        static UsageReading ReadingAt(int second)
        {
            long fast = 10 * (second / 300 * 150 + Math.Min(second % 300, 150));
            var at = TimeSpan.FromSeconds(second);
            return new(at, 10 * second, [fast, 10 * second - fast, 0], at / 4, second % 300 == 100 ? 900 : 100, 7);
        }
    }

    [Theory]
    [InlineData(80, 24)]
    [InlineData(1, 1)]
    public void Top_fits_the_terminal_and_passes_on_no_control_characters(int width, int height)
    {
        const string Hostile = "\e[2J\n\u009b\u202e";
        var health = ClusterHealthTests.Of(string.Join(' ', Enumerable.Repeat("+++", 256).Append("++x")), Hostile);
        var overview = OverviewDocument.Of("n0", health, TopologyView.Empty, [], new Dictionary<Guid, NodeOverview>());
        string[] lines = [.. new TopText(width, height, hasColours: false).Of(overview, warning: Hostile)];
        Assert.InRange(lines.Length, 1, height);
        Assert.All(lines, line => Assert.Matches($@"\A\P{{C}}{{0,{width}}}\z", line));
        Assert.Equal(height > 1, lines.Any(line => line.StartsWith(@"255    \x1b[2J\n\xc2\x9b\xe2\x80\xae0", StringComparison.Ordinal)));
    }

    /// <param name="shards">A word per shard and a letter per node: Leader, Follower, catching up, new learner, or x for down.</param>
    private static TopologyView ViewOf(string shards)
    {
        var views = shards.Split(' ').Select((word, shard) =>
            new ShardView(shard, 1, Ids[Math.Max(0, word.IndexOf('L'))], 0, [.. word.Select(ReplicaOf)]));
        return new(1, [.. Ids.Select((id, i) => new NodeView(id, $"n{i}", "", "", "", "", NodeStatus.Up))], [.. views])
        {
            Placement = new([.. Ids.Select(id => new NodePlacement(id, NodeDuty.Serving, 0, 0, 0))], 0, 0),
        };

        static ReplicaStatus ReplicaOf(char letter, int node) => new(
            Ids[node], letter == 'n' ? ShardRole.Learner : ShardRole.Follower,
            letter switch
            {
                'L' => ShardState.Leading, 'c' => ShardState.CatchingUp, 'x' => ShardState.Recovering, _ => ShardState.Replicating,
            },
            0, 0);
    }
}
