using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Import;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// A wall clock is wrong for a while and is then corrected. <see cref="ClockPromises"/> must hold. Each scenario runs with one offset, in
/// seconds. CLUSTER_CLOCK_OFFSETS=all or CLUSTER_SCENARIOS=long selects all six offsets. A list such as 60,-3600 selects those.
/// </summary>
[Trait("Tier", "3")]
public sealed class ClockScenarios(ITestOutputHelper output) : IDisposable
{
    private readonly Folder _folder = new();

    private string Archive => Path.Combine(_folder.Path, "archive");

    private string[] Settings => [$"cluster.archive.url={Archive}", "cluster.archive.rpo-target=200ms"];

    public static TheoryData<int> Offsets(int usual) =>
        [.. (Environment.GetEnvironmentVariable("CLUSTER_CLOCK_OFFSETS") ?? (Scale.Long ? "all" : "")) switch
        {
            "" => [usual],
            "all" => WallClock.OffsetsInSeconds,
            var list => list.Split(',').Select(int.Parse).ToArray(),
        }];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Offsets), 3_600)]
    public Task A_node_that_started_with_a_wrong_clock_leads_without_harm_once_it_is_set_right(int offset) =>
        RunAsync(new ThreeNodes(Settings), async (cluster, clocks, promises) =>
        {
            await RestartAsync(cluster.All[0], clocks[0], offset);
            await promises.CheckAsync("while the clock is wrong");
            await SetRightAndLeadAsync(cluster.All[0], clocks[0]);
        });

    [Theory]
    [MemberData(nameof(Offsets), 60)]
    public Task A_wrong_clock_at_one_node_after_a_power_cut_does_no_harm(int offset) =>
        RunAsync(new ThreeNodes(Settings), async (cluster, clocks, promises) =>
        {
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));

            // Without a reboot, the node could derive the time from these files and ignore the wall clock.
            foreach (var node in cluster.All) File.Delete(Path.Combine(node.Folder, "clock.state"));
            clocks[0].Set(offset);
            await cluster.StartAsync();
            await promises.CheckAsync("while the clock is wrong");
            await SetRightAndLeadAsync(cluster.All[0], clocks[0]);
        });

    [Theory]
    [MemberData(nameof(Offsets), 31_536_000)]
    public Task A_leap_of_all_clocks_and_back_does_no_harm(int offset) =>
        RunAsync(new ThreeNodes(Settings), (_, clocks, promises) => LeapAndReturnAsync(clocks, promises, offset));

    [Theory]
    [MemberData(nameof(Offsets), 3_600)]
    public Task A_leap_of_a_single_node_and_back_does_no_harm(int offset) =>
        RunAsync(new SingleNode(_folder.Path, Settings), (_, clocks, promises) => LeapAndReturnAsync(clocks, promises, offset));

    [Theory]
    [MemberData(nameof(Offsets), -3_600)]
    public Task A_restart_of_a_single_node_with_a_wrong_clock_does_no_harm(int offset) =>
        RunAsync(new SingleNode(_folder.Path, Settings), async (cluster, clocks, promises) =>
        {
            await RestartAsync(cluster.All[0], clocks[0], offset);
            await promises.CheckAsync("while the clock is wrong");
            await RestartAsync(cluster.All[0], clocks[0], 0);
        });

    [Theory]
    [MemberData(nameof(Offsets), -3_600)]
    public async Task A_node_dials_again_although_its_clock_has_leapt_after_a_failed_connection(int offset)
    {
        using var seed = new Member("seed", Path.Combine(_folder.Path, "seed"), 0);
        using var node = new Member(
            "node", Path.Combine(_folder.Path, "node"), 0,
            $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:{seed.RemotingPort}\"]",
            "akka.remote.retry-gate-closed-for=6s"); // so that the leap falls into the pause
        var clock = new WallClock(node, _folder.Path);
        node.Start();
        await Poll.UntilAsync("it has tried its seed node", () => node.Log.Find(0, "waiting for an existing cluster").Length > 0);
        clock.Set(offset);
        await seed.StartAsync();
        await Poll.UntilAsync("it has joined", () => node.Log.Find(0, "linked with seed").Length > 0);
    }

    [Theory]
    [InlineData("cluster.max-clock-skew=500ms", 20)]
    [InlineData(Contents.KeepsDates, 0)]
    public async Task A_step_of_the_clock_moves_an_expiry_date_only_if_it_exceeds_the_permitted_skew(string skew, int moved)
    {
        const long date = 9_999_999_999;
        const int step = 20;
        using var node = new Member("node", Path.Combine(_folder.Path, "node"), 0, skew);
        var clock = new WallClock(node, _folder.Path);
        await node.StartAsync();
        using var client = node.Connect();
        Assert.True((await client.AnswerAsync("SET", "key", "value", "EXAT", $"{date}")).IsOk);
        clock.Set(step);

        // TIME gives the machine's clock, but to a script the time of day.
        await Poll.UntilAsync("the node follows", async () =>
            (await client.AnswerAsync("EVAL", "return redis.call('TIME')[1]", "0")).Text is var seconds
            && long.Parse(seconds) > DateTimeOffset.UtcNow.ToUnixTimeSeconds() + step / 2 ? null : seconds);
        long actual = long.Parse((await client.AnswerAsync("PEXPIRETIME", "key")).Text);
        Assert.InRange(actual - 1000 * date, 990 * moved, 1010 * moved);
    }

    private static async Task RestartAsync(Member node, WallClock clock, int offset)
    {
        node.Process!.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());
        clock.Set(offset);
        await node.StartAsync();
    }

    private static async Task LeapAndReturnAsync(WallClock[] clocks, ClockPromises promises, int offset)
    {
        await Task.WhenAll(clocks.Select(clock => clock.LeapAsync(offset)));
        await promises.CheckAsync("after the leap");
        await Task.WhenAll(clocks.Select(clock => clock.LeapAsync(0)));
    }

    private static async Task SetRightAndLeadAsync(Member node, WallClock clock)
    {
        await Poll.UntilAsync("the node reports its clock", () => node.Log.Find(0, "clock of this node is wrong").Length > 0);
        await Poll.UntilAsync("a transfer to it is refused with the cause", async () =>
        {
            using var client = node.Connect();
            string reply = $"{await client.CallAsync("CLUSTER", "TRANSFER", "0", node.Name)}";
            return reply.Contains("the clock of that node is wrong", StringComparison.Ordinal) ? null : reply;
        }, Poll.Seldom);
        int from = node.Log.Count;
        clock.Set(0);
        await Poll.UntilAsync("its clock agrees", () => node.Log.Find(from, "within the permitted skew of its peers").Length > 0);
        await Poll.UntilAsync("it leads shard 0", async () =>
        {
            using var client = node.Connect();
            return await client.CallAsync("CLUSTER", "TRANSFER", "0", node.Name) is { IsOk: false } refusal ? refusal.ToString() : null;
        }, Poll.Seldom);
    }

    private async Task RunAsync(NodeGroup nodes, Func<NodeGroup, WallClock[], ClockPromises, Task> story)
    {
        using var cluster = nodes;
        WallClock[] clocks = [.. cluster.All.Select(node => new WallClock(node, _folder.Path))];
        var promises = new ClockPromises(cluster.All);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await promises.WriteKeysAsync();
            await story(cluster, clocks, promises);
            await promises.CheckAsync("after the clock was set right");
            await promises.CheckRestoreAsync(Archive, Path.Combine(_folder.Path, "restored"));
            Assert.True(promises.Broken.Count == 0, string.Join('\n', promises.Broken));
        }
        catch
        {
            output.WriteLine(string.Join('\n', promises.Broken));
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private sealed class SingleNode : NodeGroup
    {
        public SingleNode(string folder, string[] settings) => All = [new Member("node-1", Path.Combine(folder, "node-1"), 0, settings)];
    }
}
