using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

internal static class ArchiveSteps
{
    public static async Task SnapshotAsync(World world, Step step)
    {
        await world.Fleet.RunAsync("archive", "snapshot");
        await world.Fleet.RunAsync("archive", "retention", "--from", world.Site.Archive, "--keep-for", "1");
        await world.Fleet.RunAsync("archive", "verify", "--from", world.Site.Archive);
    }

    /// <summary>A tail that an earlier process has left is cut short. The check after an order of snapshots must delete it.</summary>
    public static async Task DamageTailAsync(World world, Step step)
    {
        string tails = Directory.GetDirectories(world.Site.Archive, "tails", SearchOption.AllDirectories).MaxBy(Directory.GetCreationTime)!;
        long sequence = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        string tail = Path.Combine(Directory.GetDirectories(tails)[0], $"{sequence:x16}.tail.lz4.age.side");
        await File.WriteAllTextAsync(tail, """{"format":"cluster-archive-side","vers""");
        await world.Fleet.RunAsync("archive", "snapshot");
        await Poll.UntilAsync("the damaged tail is deleted", () => !File.Exists(tail));
        await Poll.UntilAsync("the archive is sound", async () =>
            await world.Fleet.TryAsync("archive", "verify", "--from", world.Site.Archive) is { Code: not 0 } found ? found.Errors : null,
            Poll.ByProcess);
    }

    /// <summary>Everything in the archive is deleted. The operator does what the alarm says.</summary>
    public static async Task LoseAsync(World world, Step step)
    {
        string bin = $"{world.Site.Archive}.deleted-{world.Random.Next()}";
        Directory.CreateDirectory(bin);
        foreach (var entry in new DirectoryInfo(world.Site.Archive).GetFileSystemInfos())
            Directory.Move(entry.FullName, Path.Combine(bin, entry.Name));
        var lost = DateTime.UtcNow;
        world.Restorable.From = lost;
        Status.Alarm? alarm = null;
        await Poll.UntilAsync("status has an alarm about the archive, with a command", async () =>
        {
            var status = await world.Fleet.StatusAsync();
            alarm = Array.Find(status.Verdict.Alarms, one => one.Kind is "archive" or "unrestorable" && Remedies.Of(one) is not []);
            return alarm is null ? status.Warnings : null;
        }, Poll.Seldom);
        world.Report.Say($"following {alarm}");
        bool asksForRestart = alarm!.Remedy.Contains("restart", StringComparison.OrdinalIgnoreCase);
        string? failure = asksForRestart ? null : await Limited.WaitAsync(Limited.Pause, async () =>
            await world.Fleet.TryAsync("archive", "snapshot") is { Code: not 0 } refused ? refused.Errors : null);
        if (failure is not null) world.Report.Found("remedy", $"the archive's alarm does not end by its remedy: {failure}");
        if (asksForRestart || failure is not null) await RestartSteps.RestartAsync(world, step);
        await world.Fleet.RunAsync("archive", "snapshot");
        await Poll.UntilAsync("a moment after the loss is restorable", async () =>
        {
            var status = await world.Fleet.StatusAsync();
            return status.Backup?.RestorableTo > lost ? null : $"{status.Backup} {status.Warnings}";
        }, Poll.Seldom);
    }
}
