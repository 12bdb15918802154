using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;

namespace Cluster.Bench.Resync;

/// <summary>Replication over a long link, beside a plain TCP copy on that link. The cluster is healthy before and after each row.</summary>
internal sealed class FarRows(BenchCluster cluster, int megabits, int seconds)
{
    private const int ValueBytes = 4096, Pipeline = 16;

    /// <summary>Keys are rarely written twice, so no merge removes the log that a follower needs.</summary>
    private const long Keys = 1_000_000_000;

    /// <summary>A leader remembers the round trip of the short link for this long.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(7);

    private readonly TimeSpan _duration = TimeSpan.FromSeconds(seconds);

    /// <summary>A follower returns behind the link. It has missed more than the link can carry in the time of the measurement.</summary>
    public async Task<string> CatchUpAsync(int roundTripMs)
    {
        var leader = await cluster.LeaderAsync();
        var far = cluster.Except(leader)[0];
        int place = cluster.PlaceOf(far);
        await far.KillAsync();
        long missedAfter = (await leader.TopologyAsync()).Shards[0].CommitLsn;
        await Clients.FillAsync(leader, megabits * 125_000L * (seconds + 2) / ValueBytes, ValueBytes, Keys);
        Rates copy, replica;
        cluster.Network.SlowDown(place, megabits);
        using (await LongLink.OpenAsync(cluster.Network, [place], roundTripMs))
        {
            copy = await CopyAsync(far);
            far.Start();
            await Poll.UntilAsync("the follower gets records", async () => await DurableAsync() > missedAfter ? null : "none");
            replica = await RatesAsync(async () => await DurableAsync() * ValueBytes);
        }

        cluster.Network.SpeedUp(place);
        await cluster.IsWholeAsync();
        return Row($"catch-up over {roundTripMs} ms", $"{replica}; plain TCP {copy}", "–");

        async Task<long> DurableAsync() =>
            Array.Find((await leader.TopologyAsync()).Shards[0].Replicas, row => row.Node == far.Name)?.DurableLsn ?? 0;
    }

    /// <summary>The leader and its clients are behind the link, so every commit crosses it.</summary>
    public async Task<string> SteadyAsync(int roundTripMs)
    {
        var leader = await cluster.LeaderAsync();
        var near = cluster.Except(leader)[0];
        int[] followers = [.. cluster.Except(leader).Select(cluster.PlaceOf)];
        long term = (await leader.TopologyAsync()).Shards[0].Term;
        Rates replica;
        string outcome;
        foreach (int place in followers) cluster.Network.SlowDown(place, megabits);
        using (await LongLink.OpenAsync(cluster.Network, [cluster.PlaceOf(leader)], roundTripMs))
        {
            await Hold.ForAsync(NoticeTime);
            using var clients = Clients.BeginBeside(leader, ValueBytes, Keys, Pipeline);
            replica = await RatesAsync(async () => (await Figures.OfAsync(near)).Commit * ValueBytes);
            outcome = clients.HaveEnded ? "ended by an error reply" : "no errors";
        }

        foreach (int place in followers) cluster.Network.SpeedUp(place);
        await cluster.IsWholeAsync();
        long terms = (await leader.TopologyAsync()).Shards[0].Term - term;
        return Row($"commits with both followers {roundTripMs} ms away",
            $"{replica}; {terms} elections", $"50, pipeline {Pipeline}; {outcome}");
    }

    private string Row(string name, string seen, string clients) => $"| {name}, {megabits} Mbit/s | {seen} | {seconds} s | {clients} |";

    private async Task<Rates> RatesAsync(Func<Task<long>> bytesSoFar)
    {
        long begin = await bytesSoFar();
        var clock = Stopwatch.StartNew();
        await Hold.ForAsync(_duration / 2);
        var (middle, middleAt) = (await bytesSoFar(), clock.Elapsed);
        await Hold.ForAsync(_duration / 2);
        var (end, endAt) = (await bytesSoFar(), clock.Elapsed);
        return new Rates((end - begin) / endAt.TotalSeconds, (end - middle) / (endAt - middleAt).TotalSeconds);
    }

    /// <summary>Copies zeros over one connection, and counts what the receiver has read.</summary>
    private async Task<Rates> CopyAsync(Member to)
    {
        using var listener = new TcpListener(IPAddress.Parse(cluster.Network.OwnAddress), 0);
        listener.Start();
        string source = $"/dev/tcp/{cluster.Network.OwnAddress}/{((IPEndPoint)listener.LocalEndpoint).Port}";
        using var reader = Process.Start("ip", ["netns", "exec", to.Host.Namespace!, "bash", "-c", $"exec cat <{source} >/dev/null"]);
        using var client = await listener.AcceptTcpClientAsync();
        using var ended = new CancellationTokenSource();
        var sending = SendAsync(client.GetStream(), ended.Token);
        var rates = await RatesAsync(async () => long.Parse(
            (await File.ReadAllLinesAsync($"/proc/{reader.Id}/io"))[0].AsSpan("rchar: ".Length), CultureInfo.InvariantCulture));
        await ended.CancelAsync();
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        reader.Kill();
        return rates;
    }

    private static async Task SendAsync(Stream to, CancellationToken ended)
    {
        byte[] zeros = new byte[1 << 20];
        while (true) await to.WriteAsync(zeros, ended);
    }

    /// <summary>Bytes per second, over the whole time and over its second half.</summary>
    private sealed record Rates(double Whole, double Late)
    {
        public override string ToString() =>
            string.Create(CultureInfo.InvariantCulture, $"**{Late / 1e6:F2} MB/s** ({Whole / 1e6:F2} with the start)");
    }
}
