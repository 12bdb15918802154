using System.Diagnostics;
using Cluster.Scenarios.Faults;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.Scenarios.Resharding;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Readers;

/// <summary>Three voters and two readers under faults. The long form puts the readers behind a round trip of 150 ms.</summary>
[Trait("Tier", "3"), Trait("Needs", "vde")]
public sealed class FarReaderScenarios(ITestOutputHelper output)
{
    private static readonly int[] Near = [0, 1, 2], Far = [3, 4];

    [Fact]
    public async Task Histories_and_bookmarks_hold_through_kills_partitions_and_a_reshard()
    {
        using var cluster = new FaultyCluster(
            nodes: 5, readers: 2, "cluster.shards=2", "cluster.free-bytes-low=0", "cluster.free-bytes-high=0");
        using var link = Scale.Long ? await LongLink.OpenAsync(cluster.Network, Far, roundTripMs: 150) : null;
        var (voters, readers, observer) = (cluster.All[..3], cluster.All[3..], new ClusterObserver(cluster));
        await Task.WhenAll(voters.Select(voter => voter.StartAsync()));
        await Task.WhenAll(readers.Select(reader => reader.StartAsync()));
        foreach (var reader in readers) await reader.ProbeAsync("replicated");
        await ComparePausedAsync(voters[0], readers);

        // The shards change, so they count as one that has had failovers.
        Voter[] voting = [.. voters.Select((voter, place) => new Voter(voter.Name, $"r{place % 2}"))];
        observer.History.Samples.Add(new ClusterSample(0, 0, [new ShardSample(LowestTerm: 0, HighestTerm: 1, voting)]));
        await using var load = await MixedLoad.StartAsync(cluster, "far", seed: 1, TimeSpan.FromMilliseconds(30), observer.History);
        using var stop = new CancellationTokenSource();
        var bookmarks = Array.ConvertAll(readers, reader => new BookmarkWorkload(voters, reader));
        var checking = Task.WhenAll(bookmarks.Select(workload => Task.Run(() => workload.RunAsync(stop.Token))));
        Func<Task>[] faults =
        [
            async () => await (await cluster.LeaderOfMostAsync()).KillAsync(),
            () => CutAsync(Far, Near),
            readers[0].KillAsync,
            async () =>
            {
                // The leader and both readers are three of five nodes, but no quorum.
                int leader = cluster.PlaceOf(await cluster.LeaderOfMostAsync());
                await CutAsync([leader, .. Far], [.. Near.Except([leader])]);
            },
        ];
        try
        {
            for (int round = 0; round < (Scale.Long ? 3 : 1); round++)
            {
                await Moves.RunAsync(cluster, $"{3 - (round % 2)} FORCE");
                await ServesAsync();
                foreach (var fault in faults)
                {
                    await fault();
                    observer.BeginOutages();
                    await Hold.ForAsync(TimeSpan.FromSeconds(Scale.Long ? 6 : 2));
                    observer.EndOutages();
                    await cluster.EndFaultsAsync();
                    await ServesAsync();
                }
            }
        }
        finally
        {
            await stop.CancelAsync();
            await checking;
        }

        await load.StopAsync();
        var tally = new Tally();
        await load.JudgeAsync(voters[0], tally);
        output.WriteLine($"{tally}; bookmarks checked {bookmarks.Sum(one => one.Checked)}, refused {bookmarks.Sum(one => one.Refused)}");
        Assert.All(readers, reader => Assert.Empty(reader.Log.Find(0, "leads in term")));

        Task CutAsync(int[] these, int[] those) => Task.Run(() => cluster.Network.Cut(CutKind.Silent, these, those));

        async Task ServesAsync()
        {
            foreach (var reader in readers) await reader.ProbeAsync("replicated");
            int[] before = Array.ConvertAll(bookmarks, workload => workload.Checked);
            await Poll.UntilAsync("both readers confirm bookmarks", () =>
                checking.IsFaulted || bookmarks.Zip(before).All(pair => pair.First.Checked >= pair.Second + 3));
            await load.MoreAsync(100);
            Assert.DoesNotContain((await voters[0].TopologyAsync()).Shards.SelectMany(shard => shard.Replicas),
                replica => replica.Role is "leader" or "follower" && readers.Any(reader => reader.Name == replica.Node));
        }
    }

    /// <summary>Writes that wait for all voters succeed while the readers stand still. The times are only shown.</summary>
    private async Task ComparePausedAsync(Member voter, Member[] readers)
    {
        using var client = voter.Connect();
        await client.AnswerAsync("CLUSTER", "POLICY", "all");
        foreach (var signal in (Signal[])[Signal.Continue, Signal.Continue, Signal.Stop])
        {
            foreach (var reader in readers) reader.Process!.Send(signal);
            var millis = new double[Scale.Writes];
            for (int i = 0; i < millis.Length; i++)
            {
                long began = Stopwatch.GetTimestamp();
                Assert.True((await client.AnswerAsync("SET", $"timed:{i}", "value")).IsOk);
                millis[i] = Stopwatch.GetElapsedTime(began).TotalMilliseconds;
            }

            Array.Sort(millis);
            output.WriteLine($"readers {(signal == Signal.Stop ? "paused" : "running")}: "
                + $"median {millis[millis.Length / 2]:F1} ms, p99 {millis[millis.Length * 99 / 100]:F1} ms, longest {millis[^1]:F0} ms");
        }

        foreach (var reader in readers) reader.Process!.Send(Signal.Continue);
    }
}
