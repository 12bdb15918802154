using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>These claim no node, so another step may stop or start it meanwhile.</summary>
internal static class DiskFaults
{
    /// <summary>Smaller than a batch of records, so that the disk fills up in the middle of one.</summary>
    private const long BytesLeft = 8 << 10;

    /// <summary>The default of cluster.free-bytes-high. Above it, a node reports no lack of space.</summary>
    private const long Reserve = 256 << 20;

    public static async Task HangAsync(World world, Step step)
    {
        var node = await world.ChooseAsync(step.Arguments[0]);
        world.Report.Say($"the disk of {node.Name} hangs");
        using var outage = world.Outages.Impair(node);
        using var thawing = new Undo(node.Disk.Thaw);
        node.Disk.Freeze();
        await world.HoldSilentAsync([node], step.Hold);
    }

    public static async Task FillAsync(World world, Step step)
    {
        var node = await world.ChooseAsync(step.Arguments[0]);
        world.Report.Say($"the disk of {node.Name} is full");
        using var outage = world.Outages.Impair(node);
        using var emptying = new Undo(node.Disk.Empty);
        node.Disk.Fill(BytesLeft);
        await Hold.ForAsync(step.Hold);
    }

    /// <summary>Leaves each node a little more than its reserve. That impairs none: work that needs more must be refused.</summary>
    public static async Task TightenAsync(World world, Step step)
    {
        var members = world.Fleet.Members;
        using var emptying = new Undo(() => members.ForEach(node => node.Disk.Empty()));
        foreach (var node in members) node.Disk.Fill(Reserve + ((long)world.Random.Next(2, 40) << 20));
        await Hold.ForAsync(step.Hold);
    }

    /// <summary>An empty folder takes the place of the archive, as a mount point does.</summary>
    public static async Task UnmountArchiveAsync(World world, Step step)
    {
        string archive = world.Site.Archive, away = archive + ".away";
        Directory.Move(archive, away);
        Directory.CreateDirectory(archive);
        await Hold.ForAsync(step.Hold);
        Directory.Move(archive, $"{archive}.mount-point-{world.Random.Next()}");
        Directory.Move(away, archive);
    }
}
