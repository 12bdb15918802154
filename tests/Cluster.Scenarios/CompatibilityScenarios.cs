using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Behaviour that clients know from Redis.</summary>
[Collection(PatientClusterUsers.Name)]
public class CompatibilityScenarios(PatientCluster shared, ITestOutputHelper output)
{
    [Fact, Trait("Tier", "2"), Trait("Needs", "redis")]
    public Task Random_commands_get_the_replies_of_Redis() => shared.RunAsync(output, async cluster =>
    {
        int port = Ports.Take();
        using var folder = new Folder();
        using var redis = new ChildProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.Path);
        await Poll.UntilAsync("Redis is ready", async () => (await redis.LineAsync()).Contains("Ready to accept") ? null : "starting");
        var differences = new List<string>();
        int seeds = Scale.Long ? 200 : Loops.Of(12), compared = 0;
        for (int seed = 1; seed <= seeds; seed++)
        {
            using var run = new DifferentialRun(seed, port, [.. cluster.All.Select(node => node.RespPort)]);
            run.Run(steps: 150);
            compared += run.Compared;
            if (run.Difference is { } difference) differences.Add(difference);
        }

        output.WriteLine($"{seeds} seeds, {compared} replies compared, {differences.Count} seeds differ");
        Assert.True(differences.Count == 0, string.Join('\n', differences));
    });

    /// <summary>
    /// Each pipeline fits one socket read of 4 KiB. A longer one races its first reply, which makes the closed socket reset the connection.
    /// </summary>
    [Theory]
    [InlineData(200, 1)]
    [InlineData(40, 125)]
    public Task Commands_sent_just_before_a_close_are_executed(int clients, int commands) => shared.RunAsync(output, async cluster =>
    {
        string key = $"closed:{commands}";
        for (int i = 0; i < clients; i++)
        {
            using var client = new RawConnection(cluster.All[i % 3].RespPort);
            client.Send(Enumerable.Repeat<string[]>(["INCR", key], commands));
        }

        using var reader = cluster.All[0].Connect();
        await Poll.UntilAsync($"{clients * commands} increments", async () =>
            (await reader.CallAsync("GET", key)).Text is var count && count == $"{clients * commands}" ? null : count);
    });

    [Fact]
    public Task A_client_that_half_closes_gets_all_replies() => shared.RunAsync(output, cluster =>
    {
        int count = 0;
        foreach (int commands in Enumerable.Repeat(1, 50).Append(20_000))
        {
            using var client = new RawConnection(cluster.All[count % 3].RespPort);
            client.Send(Enumerable.Repeat<string[]>(["INCR", "half-closed"], commands));
            client.CloseOutput();
            for (int i = 0; i < commands; i++) Assert.Equal($":{++count}", client.Receive());
            Assert.Throws<EndOfStreamException>(client.Receive);
        }

        return Task.CompletedTask;
    });
}
