using System.Text.RegularExpressions;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Types the commands of an alarm's remedy as they are printed.</summary>
internal static class Remedies
{
    public static string[][] Of(Status.Alarm alarm) => In(alarm.Remedy);

    /// <summary>Without those that have a placeholder, such as the one that gives up nodes.</summary>
    public static string[][] In(string text) =>
    [
        .. Regex.Matches(text, "`cluster ([^`]+)`").Select(command => command.Groups[1].Value)
            .Where(line => !Regex.IsMatch(line, @"\b[A-Z]{3,}\b"))
            .Select(line => line.Split(' ').Select(word => word.Trim('\'')).ToArray()),
    ];

    public static async Task RunAsync(World world, Status.Alarm alarm)
    {
        world.Report.Say($"following {alarm}");
        world.Report.Count("tried.remedies");
        foreach (string[] verb in Of(alarm)) await world.Fleet.RunAsync(verb);
    }
}
