using System.Net;
using Cluster.Bench.Compare.Parts;
using Cluster.Hosting;

namespace Cluster.Bench.Tests;

/// <summary>The load generator against a real node.</summary>
[Trait("Platform", "Linux")]
public sealed class GeneratorTests : IAsyncLifetime
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    private ClusterNode _node = null!;

    private Target Target => new([new DnsEndPoint("127.0.0.1", int.Parse(_node.Endpoint.Split(':')[^1]))]);

    public async Task InitializeAsync() =>
        _node = await ClusterNode.StartAsync(options => options.Settings["cluster.identity"] = "cluster");

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public void Only_the_values_that_a_fill_wrote_count_as_read()
    {
        var get = Work.Get.Pipelined() with { Keys = 1001, Clients = 3 };
        var missing = Generator.Run(Target, get, Moment);
        Assert.Equal((0, "$-1"), (missing.PerSecond, missing.FirstError));

        var fill = Generator.Run(Target, Work.Set.AsFill() with { Keys = get.Keys }, TimeSpan.Zero);
        Assert.Equal((1001, 0), (fill.Succeeded, fill.Failed));
        Assert.Equal(1001, Generator.Run(Target, get.AsFill(), TimeSpan.Zero).Succeeded);

        var routed = Generator.Run(Target with { Routing = Routing.Leaders }, get, Moment, threads: 2);
        Assert.True(routed is { Succeeded: > 0, Failed: 0 }, routed.FirstError);
        Assert.True(Generator.Run(Target, get with { ValueBytes = 99 }, Moment) is { Succeeded: 0, Failed: > 0 });
    }

    [Fact]
    public void A_load_lasts_until_its_move_has_finished_and_fails_with_a_refused_one()
    {
        var work = Work.Set.From(1);
        var sample = Generator.Run(Target, work, TimeSpan.Zero, during: () => MovesPart.Move(Target, "2"));
        Assert.True(sample is { Succeeded: > 1, Failed: 0 }, sample.FirstError);
        Assert.Equal(2, ((object[])Resp.Call(Target, Target.Addresses[0], "CLUSTER", "SLOTS")!).Length);
        Assert.Throws<IOException>(() => Generator.Run(Target, work, TimeSpan.Zero, during: () => MovesPart.Move(Target, "0")));
    }

    [Fact]
    public void The_wait_for_the_last_reply_does_not_lower_a_rate()
    {
        Generator.Run(Target, new Work("push", "RPUSH jobs x", Expected.Integer) { Keys = 20 }.AsFill(), TimeSpan.Zero);

        // The pop that finds the list empty ends long after the load.
        var sample = Generator.Run(Target, new Work("pop", "BLPOP jobs 1", Expected.List) { Clients = 1 }, Moment);

        Assert.InRange(Math.Round(sample.PerSecond * Moment.TotalSeconds), Math.Max(0, sample.Succeeded - 1), sample.Succeeded);
        Assert.True(sample.Succeeded > 0, sample.FirstError);
    }

    [Fact]
    public void A_fixed_load_counts_the_wait_of_requests_that_a_slow_server_kept_from_being_sent()
    {
        // Ten requests fall due within 100 ms. Each occupies the only client for 100 ms, so the last ends 910 ms after it was due.
        var slow = new Work("slow", "BLPOP empty 0.1", Expected.List) { Clients = 1, PerSecond = 100 };

        var sample = Generator.Run(Target, slow, Moment);

        Assert.True(sample.Waits.Longest > TimeSpan.FromMilliseconds(800), $"{sample.Waits.Longest}");
        Assert.True(sample.Failed == 10 || sample.IsOverloaded);
    }
}
