using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Types a verb that restarts nodes. A node counts as impaired for as long as the verb says that it restarts.</summary>
internal static class RollByVerb
{
    /// <summary>A fault beside the step can make the verb give up. The manual then has the operator repeat it.</summary>
    private const int AttemptsMax = 4;

    /// <summary>A node has about as long as in a restart by hand, and the verb names the cause before the test gives up.</summary>
    private static readonly TimeSpan Timeout = 0.9 * Poll.Patience;

    /// <summary>Returns once it has succeeded, or has been refused for that cause.</summary>
    public static async Task<Printed> RunAsync(World world, string[] verb, string? refusal = null)
    {
        for (int attempt = 1; ; attempt++)
        {
            var printed = await TryAsync(world, verb);
            if (printed.Code == 0 || (refusal is not null && printed.Errors.Contains(refusal, StringComparison.Ordinal))) return printed;
            if (attempt == AttemptsMax) throw new InvalidOperationException($"`cluster {string.Join(' ', verb)}` fails: {printed.Text}");
            await Poll.UntilAsync("the faults have ended", () => !world.Fleet.Members.Any(world.Outages.IsImpaired));
            foreach (var node in world.Fleet.Members) await IsReadyAsync(world, node);
        }
    }

    private static Task<TimeSpan> IsReadyAsync(World world, NodeMachine node) => Poll.UntilAsync($"{node.Name} is ready", async () =>
    {
        using var reply = await world.Administrator.GetAsync(node, "/health/ready");
        return reply.IsSuccessStatusCode ? null : await reply.Content.ReadAsStringAsync();
    }, Poll.Seldom);

    private static async Task<Printed> TryAsync(World world, string[] verb)
    {
        var place = world.Fleet.Any();
        using var process = place.Machine.Start([place.Program, .. verb, "--timeout", $"{(int)Timeout.TotalSeconds}"]);
        IDisposable? outage = null;
        try
        {
            for (int read = 0; ; read++)
            {
                await Poll.UntilAsync("the roll goes on", () => !process.Runs || process.Output.Length > read);
                if (process.Output.ElementAtOrDefault(read) is not { } line) break;
                if (Regex.Match(line, @"^(\S+): (restarting|in service again)") is not { Success: true, Groups: var words }) continue;
                outage?.Dispose();
                outage = words[2].Value == "restarting" ? world.Outages.Impair(world.Site.Servers.Where(Named(words[1].Value))) : null;
                world.Report.Count(outage is null ? "tried.returns" : "tried.permits");
            }

            return new(await process.ExitCodeAsync(), string.Join('\n', process.Output), string.Join('\n', process.Errors));
        }
        finally
        {
            outage?.Dispose();
        }
    }

    private static Func<NodeMachine, bool> Named(string name) => node => node.Name == name;
}
