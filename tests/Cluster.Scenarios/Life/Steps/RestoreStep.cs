using System.Diagnostics;
using System.Globalization;
using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>
/// Restores the cluster on a spare machine as docs/operations/production.md says, from the archive and what the operator has kept.
/// The applications then read it with the settings that they have.
/// </summary>
internal static class RestoreStep
{
    /// <summary>Two leaders may each be off by cluster.max-clock-skew.</summary>
    public static readonly TimeSpan Skew = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The argument is <c>named</c> for the moment that status names, <c>recent</c> for this moment, <c>before-rotation</c> for the
    /// moment before the last rotation of a key, or <c>standby</c>.
    /// </summary>
    public static async Task RunAsync(World world, Step step)
    {
        var status = await world.Fleet.StatusAsync();
        SeeToKey(world, status);
        var now = DateTime.UtcNow;
        long stamp = Stopwatch.GetTimestamp();
        if (step.Arguments[0] == "before-rotation" && world.Restorable.BeforeRotation is { } before
            && before.Moment > world.Restorable.From)
            (now, stamp) = before;
        bool isNamed = step.Arguments[0] == "named" && status.Backup?.RestorableTo > world.Restorable.From;
        var moment = isNamed ? status.Backup!.RestorableTo!.Value : now;
        long from = stamp + Ticks(moment - now - Skew), to = stamp + Ticks(moment - now + Skew);

        var spare = world.Site.Spare;
        string data = Path.Combine(spare.Home, "data");
        if (Directory.Exists(data)) Directory.Delete(data, recursive: true);
        string[] source = ["--from", world.Site.Archive, "--identity", world.Fleet.ArchiveKey];
        string[] restore = ["archive", "restore", .. source, "--time", TextOf(moment)];
        if (step.Arguments[0] == "standby")
        {
            await RunAsync(world, [.. restore, "--dry-run"]);
            await RunAsync(world, ["archive", "follow", .. source, "--to", data, "--once"]);
            await RunAsync(world, ["archive", "open", "--data", data]);
            to = Stopwatch.GetTimestamp();
        }
        else
        {
            await RunAsync(world, [.. restore, "--to", data]);
        }

        string name = world.Site.Servers[0].Name;
        if (step.Arguments[0] == "named") await ReplaceLostAuthorityKeyAsync(world);
        using var node = spare.Start([world.Fleet.Program, "start", "--listen", name, "--authority", world.Site.Keep, "--with-parent"]);
        await node.LinesAsync("the restored node is ready", lines => lines.Any(NodeMachine.IsReadyLine));
        string authority = await TrustedAsync(world, name) ? world.Site.Authority : Path.Combine(data, "start", "authority.pem");
        await Task.WhenAll(world.Shops.All.DistinctBy(shop => shop.Kind).Select(async shop =>
        {
            using var reader = new Application($"restored-{shop.Kind}", shop.Kind, lanes: 0, shop.Ledger, spare);
            reader.Start([name], authority);
            await DataCheck.CompareAsync(world.Report, "restore", reader, () => (from, to));
        }));
        world.Report.Count("tried.restores");
    }

    public static string TextOf(DateTime moment) => moment.ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture);

    /// <summary>The restored cluster needs that key, and each running node has it.</summary>
    private static async Task ReplaceLostAuthorityKeyAsync(World world)
    {
        File.Delete(Path.Combine(world.Site.Keep, "authority.key"));
        await world.Fleet.RunAsync("keep", "--keep", world.Site.Keep);
    }

    /// <summary>An operator who has put off taking the key does so if status advises it.</summary>
    private static void SeeToKey(World world, Status status)
    {
        if (world.Fleet.HasTakenKeys) return;
        var holder = world.Fleet.Members.Find(node => Path.Combine(node.Data, "keep") is var keep && Directory.Exists(keep)
            && status.Warnings.Contains(keep, StringComparison.Ordinal));
        bool isAdvised = status.Warnings.Contains("the archive's private key", StringComparison.Ordinal);
        if (holder is not null) world.Fleet.TakeKeys(holder);
        else if (status.IsHealthy && status.Backup?.RestorableTo is not null && !isAdvised)
            world.Report.Found("restore", "status says nothing of the archive's key, which nobody has");
    }

    private static long Ticks(TimeSpan time) => (long)(time.TotalSeconds * Stopwatch.Frequency);

    private static Task RunAsync(World world, string[] verb) => Poll.UntilAsync($"`cluster {string.Join(' ', verb)}` succeeds", async () =>
        await world.Site.Spare.RunAsync([world.Fleet.Program, .. verb]) is { Code: not 0 } failed ? failed.Text : null, Poll.ByProcess);

    private static async Task<bool> TrustedAsync(World world, string name)
    {
        var endpoint = new IPEndPoint(IPAddress.Parse(world.Site.Spare.Address), Administrator.RespPort);
        string? failure = await Limited.WaitAsync(TimeSpan.FromSeconds(1), async () =>
        {
            using var client = await RespClient.ConnectAsync(endpoint, Trust.Of(world.Site.Authority, name), RespClient.ReplyTimeout);
            return null;
        });
        if (failure is not null) world.Report.Found("restore", $"the old clients cannot connect to the restored cluster: {failure}");
        return failure is null;
    }
}
