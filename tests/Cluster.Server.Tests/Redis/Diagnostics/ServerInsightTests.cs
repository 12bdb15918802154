using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Diagnostics;

/// <summary>What LATENCY HISTOGRAM and INFO tell of the node's clients.</summary>
public sealed class ServerInsightTests : NodeClients
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 1)]
    [InlineData(1024, 10)]
    [InlineData(1025, 11)]
    [InlineData(long.MaxValue, LatencyHistograms.Buckets - 1)]
    public void A_time_falls_into_the_first_bucket_that_covers_it(long micros, int bucket) =>
        Assert.Equal(bucket, LatencyHistograms.BucketOf(micros));

    [Fact]
    public async Task The_histogram_sums_the_calls_of_all_clients_since_the_reset_while_tracking_is_on()
    {
        await RunAsync(Main, "SET k 0", "GET k");
        await RunAsync(Main, "CONFIG RESETSTAT");
        await ConnectAsync("SET k 1", "CLIENT ID");
        await RunAsync(Main, "SET k 2");
        await RunAsync(Main, "CONFIG SET latency-tracking no", "SET k 3");
        string[] replies = await RunAsync(Main, "LATENCY HISTOGRAM SET get unknown", "LATENCY HISTOGRAM client");
        Assert.Matches(@"^set calls :2 histogram_usec (:\d+ :1 )?:\d+ :2$", replies[0]);
        Assert.Matches(@"^client id calls :1 histogram_usec :\d+ :1$", replies[1]);
    }

    [Fact]
    public async Task INFO_counts_the_keys_for_which_clients_wait()
    {
        await RunAsync(Main, "XGROUP CREATE s g $ MKSTREAM");
        foreach (string command in (string[])["BLPOP a b 0", "BLPOP a 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"])
            await (await ConnectAsync()).SendAsync(command + "\r\n");
        Assert.True(SpinWait.SpinUntil(() => Main.Services.Clients.All.Count(client => client.Connection?.IsBlocked == true) == 3, 20_000));
        Assert.Contains("total_blocking_keys:3|total_blocking_keys_on_nokey:1", await Main.CallAsync("INFO", "clients"));
    }
}
