using Cluster.Commands.Collections;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Behaviour that clients know from Redis.</summary>
[Collection(PatientClusterUsers.Name)]
public class CompatibilityScenarios(PatientCluster shared, ITestOutputHelper output)
{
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
