using System.Text.RegularExpressions;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>The archive gets another key or another place, as docs/operations/backup.md says. Earlier moments stay restorable.</summary>
internal static class ArchiveChangeSteps
{
    public static async Task RekeyAsync(World world, Step step)
    {
        if (!await UpgradeSteps.IsRaisedAsync(world)) return;
        world.Restorable.MarkRotation();
        await RollByVerb.RunAsync(world, ["archive", "rekey", "--keep", world.Site.Keep]);
    }

    /// <summary>The operator then removes the old archive.</summary>
    public static async Task MoveAsync(World world, Step step)
    {
        if (!await UpgradeSteps.IsRaisedAsync(world)) return;
        world.Restorable.MarkRotation();
        string old = world.Site.Archive;
        string next = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(old)!, $"archive-{world.Random.Next()}")).FullName;
        await RollByVerb.RunAsync(world, ["archive", "move", "--to", next]);
        world.Site.Archive = next;
        string cluster = Regex.Match((await world.Fleet.RunAsync("archive", "list", "--from", next)).Output, "[0-9a-f-]{36}").Value;
        await world.Fleet.RunAsync("archive", "remove", "--from", old, "--cluster", cluster);

        // Objects lie in their cluster's folder. Only the store's lock file lies above.
        if (Directory.GetDirectories(old) is [var left, ..])
            world.Report.Found("restore", $"after the removal of the old archive, it still has {left}");
    }
}
