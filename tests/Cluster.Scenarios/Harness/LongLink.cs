using System.Diagnostics;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Delays the packets between some hosts and the rest until it is disposed. It leads them through VDE's wirefilter, which needs no netem:
/// host, bridge, tap, hub, wirefilter, tap, switch.
/// </summary>
internal sealed class LongLink : IDisposable
{
    private readonly Folder _folder = new();
    private readonly List<Process> _processes = [];
    private readonly string _hub;
    private readonly int[] _places;

    private LongLink(Network network, int[] places) => (_hub, _places) = (network.Hub, places);

    public static async Task<LongLink> OpenAsync(Network network, int[] places, int roundTripMs)
    {
        var link = new LongLink(network, places);
        try
        {
            await link.BuildAsync(roundTripMs);
            return link;
        }
        catch
        {
            link.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        foreach (int place in _places) Shell.Try("ip", "-n", _hub, "link", "set", $"plug{place}", "master", "switch");
        foreach (string device in (string[])["near", "far", "detour"]) Shell.Try("ip", "-n", _hub, "link", "del", device);
        _folder.Dispose();
    }

    private async Task BuildAsync(int roundTripMs)
    {
        Ip("link add detour up type bridge");
        foreach (var (tap, bridge) in new[] { ("near", "detour"), ("far", "switch") })
        {
            Ip($"tuntap add {tap} mode tap");
            Ip($"link set {tap} txqueuelen 10000 master {bridge} up");
        }

        // The two programs exchange packets as datagrams, and drop those that find the queue full.
        Shell.Run("ip", "netns", "exec", _hub, "sh", "-c", "echo 10000 >/proc/sys/net/unix/max_dgram_qlen");
        string sockets = Path.Combine(_folder.Path, "hub");
        Start("vde_switch", "--hub", "--tap", "near", "--sock", sockets);
        await Poll.UntilAsync("vde_switch listens", () => File.Exists(Path.Combine(sockets, "ctl")));
        Start("wirefilter", "-v", $"{sockets}:tap://far", "-d", $"{roundTripMs / 2}");
        await Poll.UntilAsync("wirefilter is attached", () => Directory.GetFileSystemEntries(sockets).Length > 1);
        foreach (int place in _places) Ip($"link set plug{place} master detour");
    }

    /// <summary>Both programs end with their input, and so with this process. Busy nodes must not slow them down.</summary>
    private void Start(params string[] command) => _processes.Add(Process.Start(
        new ProcessStartInfo("ip", ["netns", "exec", _hub, "nice", "-n", "-10", .. command])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!);

    private void Ip(string arguments) => Shell.Run("ip", ["-n", _hub, .. arguments.Split(' ')]);
}
