using System.Globalization;
using Cluster.Scenarios.Clients;
using Xunit;

namespace Cluster.Twins.Redis;

/// <summary>Pipelines on JSON documents from two clients, beside a model. Halfway, a feed is switched on.</summary>
internal static class RedisJsonProgram
{
    private const int Pipelines = 60;

    public static async Task RunAsync(Run run)
    {
        // The model writes numbers, and a culture may have another minus sign.
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        var random = new Random(run.Seed);
        var generator = new JsonCommandGenerator(random, protocol: 2 + (run.Seed % 2), longest: 4000);
        using RawConnection one = Clients.Connect(run.Servers, run.Seed, run), other = Clients.Connect(run.Servers, run.Seed + 1, run);
        await using var feed = new Feed(run);
        Assert.Equal("+OK", one.Call("FLUSHALL"));
        for (int sent = 0; sent < Pipelines; sent++)
        {
            if (sent == Pipelines / 2) await feed.SwitchOnAsync();
            var steps = Enumerable.Range(0, random.Next(1, 40)).Select(_ => generator.Next()).ToList();
            var client = random.Next(2) == 0 ? one : other;
            client.Send([.. steps.Select(step => step.Command)]);
            foreach (var (command, expected) in steps)
            {
                string actual = client.Receive();
                if (actual[0] == '-' && expected == JsonCommandGenerator.Error) actual = expected;
                if (!run.Compare($"{feed}: {Clients.Show(command)}", expected, actual)) return;
            }
        }
    }
}
