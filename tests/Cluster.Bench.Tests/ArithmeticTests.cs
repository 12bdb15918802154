using System.Text;
using Cluster.Bench.Compare.Report;

namespace Cluster.Bench.Tests;

public class ArithmeticTests
{
    [Theory]
    [InlineData(0.5, 5_000)]
    [InlineData(0.99, 9_900)]
    [InlineData(0.999, 9_990)]
    public void A_quantile_is_at_most_one_percent_too_high(double share, int milliseconds)
    {
        Histogram odd = new(), even = new();
        for (int i = 1; i <= 10_000; i++) (i % 2 == 0 ? even : odd).Add(TimeSpan.FromMilliseconds(i));
        odd.Add(even);

        Assert.InRange(odd.Quantile(share).TotalMilliseconds, milliseconds, milliseconds * 1.01);
        Assert.Equal(TimeSpan.FromSeconds(10), odd.Quantile(1));
    }

    [Fact]
    public void A_ratio_is_the_median_of_the_ratios_of_the_rounds()
    {
        var figures = new Figures(["a", "b"], [Work.Set]);
        foreach (var (a, b) in new[] { (100, 50), (200, 400), (900, 300) })
        {
            figures.Add("a", Work.Set, Second(a));
            figures.Add("b", Work.Set, Second(b));
        }

        Assert.Equal((200, 2), (figures.PerSecond("a", Work.Set), figures.Ratio("a", "b", Work.Set)));
        Assert.Null(figures.Ratio("a", "missing", Work.Set));
    }

    [Theory]
    [InlineData(new double[] { 120, 240, 121, 125 }, false)] // One round is an outlier.
    [InlineData(new double[] { 120, 222, 171, 119 }, true)] // The machine's speed drifts, and each pair differs alike.
    [InlineData(new double[] { 103, 203, 153, 103 }, false)] // Two starts of one build differ that much.
    [InlineData(new double[] { 50, 100, 75, 50 }, false)]
    public void A_cost_is_worse_only_if_it_rises_by_more_than_its_noise(double[] now, bool isWorse)
    {
        static Sample[] Rounds(double[] costs) => Array.ConvertAll(
            costs, cost => Second(1) with { ServerTime = TimeSpan.FromMicroseconds(cost), Counts = new() { ["frames"] = cost } });

        var changes = CostChange.Of(Work.Set, Rounds([100, 200, 150, 100]), Rounds(now));

        Assert.Equal([(CostChange.ProcessorTime, isWorse), ("frames", isWorse)], changes.Select(change => (change.Cost, change.IsWorse)));
    }

    [Fact]
    public void A_cell_shows_errors_beside_the_rate_and_the_cost_of_the_successes()
    {
        var figures = new Figures(["a"], [Work.Set]);
        figures.Add("a", Work.Set, Second(2_000) with { Failed = 7, ServerTime = TimeSpan.FromSeconds(0.5) });

        Assert.Equal("2,000 (250 µs), 7 errors", Tables.Cell(figures, "a", Work.Set));
    }

    [Theory]
    [InlineData("+OK\r\n")]
    [InlineData("$-1\r\n")]
    [InlineData("$3\r\na\r\n\r\n")]
    [InlineData("*2\r\n:1\r\n*1\r\n$0\r\n\r\n")]
    public void A_reply_has_a_length_only_once_it_is_complete(string text)
    {
        byte[] input = Encoding.ASCII.GetBytes(text + ":1\r\n");
        for (int i = 0; i <= input.Length; i++) Assert.Equal(i < text.Length ? 0 : text.Length, Resp.Length(input.AsSpan(0, i)));
    }

    [Fact]
    public void The_slot_of_a_key_is_that_of_the_cluster_specification() => Assert.Equal(0x31C3, SlotMap.SlotOf("123456789"u8));

    private static Sample Second(int succeeded) => new(succeeded, 0, TimeSpan.FromSeconds(1), new Histogram());
}
