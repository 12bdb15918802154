using System.Globalization;

namespace Cluster.Scenarios.Harness;

/// <summary>Controls a member's wall clock through libfaketime, from its next start. Monotonic clocks are unaffected.</summary>
internal sealed class WallClock
{
    /// <summary>A minute, an hour and a year, ahead and behind.</summary>
    public static readonly int[] OffsetsInSeconds = [60, -60, 3_600, -3_600, 31_536_000, -31_536_000];

    /// <summary>Time for a process to see a clock jump, which takes a second, and for the nodes to follow it.</summary>
    public static readonly TimeSpan Settling = TimeSpan.FromSeconds(6);

    private static readonly string? Library = ((string[])["/usr/lib64", "/usr/local/lib", "/usr/lib"])
        .Concat(Directory.Exists("/usr/lib") ? Directory.GetDirectories("/usr/lib", "*-linux-gnu") : [])
        .Select(folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1"))
        .FirstOrDefault(File.Exists);

    private readonly string _file;

    /// <param name="folder">For the file that holds the offset.</param>
    public WallClock(Member node, string folder)
    {
        Node = node;
        _file = Path.Combine(folder, node.Name + ".clock");
        node.Variables["LD_PRELOAD"] = Library ?? throw new InvalidOperationException("libfaketime is not installed (package faketime)");
        node.Variables["FAKETIME_TIMESTAMP_FILE"] = _file;
        node.Variables["FAKETIME_CACHE_DURATION"] = "1";
        node.Variables["FAKETIME_DONT_FAKE_MONOTONIC"] = "1";
        node.Variables["FAKETIME_FORCE_MONOTONIC_FIX"] = "0"; // leaves timed waits unchanged
        node.Variables["NO_FAKE_STAT"] = "1";
        Set(0);
    }

    public Member Node { get; }

    public bool IsWrong { get; private set; }

    /// <param name="seconds">The offset from the true time; 0 corrects the clock.</param>
    public void Set(int seconds)
    {
        string offset = seconds.ToString("+0;-0", CultureInfo.InvariantCulture);
        File.WriteAllText(_file + ".new", offset + "\n");
        File.Move(_file + ".new", _file, overwrite: true);
        IsWrong = seconds != 0;
        Node.Log.Note($"wall clock {offset} s");
    }

    /// <summary>Sets the clock and waits until the node's time of day has followed, which needs the same leap at a majority.</summary>
    public Task LeapAsync(int seconds)
    {
        int from = Node.Log.Count;
        Set(seconds);
        return Poll.UntilAsync($"{Node.Name} follows the leap", () => Node.Log.Find(from, "the time of day jumped").Length > 0);
    }
}
