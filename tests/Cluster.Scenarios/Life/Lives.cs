using System.Globalization;
using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Workloads;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Cluster.Scenarios.Life;

/// <summary>Runs a plan as a test. It fails with all findings that no known fault explains, and with a shorter plan.</summary>
internal static class Lives
{
    public const string Tools = "haproxy valkey";

    public static int Number(string variable, int otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;

    /// <returns>What the life has done and checked.</returns>
    public static async Task<Tally> LiveAsync(this ITestOutputHelper output, Plan plan)
    {
        Print($"the plan:\n{plan}\n");
        var report = await LifeRun.RunAsync(plan, Print);
        if (report.Unexpected is not [var (first, rounds), ..]) return report.Tally;

        int runs = Number("CLUSTER_LIFE_SHORTEN", 0);
        var shortest = await Shortener.ShortenAsync(plan with { Rounds = plan.Rounds[..rounds] }, runs, async shorter =>
        {
            Print($"trying a shorter plan:\n{shorter}\n");
            return (await LifeRun.RunAsync(shorter, Print)).Unexpected.Any(again => again.Finding.Check == first.Check);
        });
        throw FailException.ForFailure(
            $"{string.Join('\n', report.Unexpected.Select(one => one.Finding))}\n\nThis plan leads to the first:\n{shortest}");

        // The test's output appears only at its end, so a file gets each line at once.
        void Print(string line)
        {
            lock (output)
            {
                output.WriteLine(line);
                if (Environment.GetEnvironmentVariable("CLUSTER_LIFE_LOG") is { Length: > 0 } file) File.AppendAllText(file, line + "\n");
            }
        }
    }
}
