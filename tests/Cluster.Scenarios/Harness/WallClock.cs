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
    private readonly NodeLog _log;

    /// <param name="folder">For the file that holds the offset.</param>
    public WallClock(Member node, string folder)
        : this(node.Variables, node.Log, Path.Combine(folder, node.Name + ".clock"))
    {
    }

    /// <param name="variables">The environment of the node's processes.</param>
    /// <param name="file">Holds the offset.</param>
    public WallClock(Dictionary<string, string?> variables, NodeLog log, string file)
    {
        _file = file;
        _log = log;
        variables["LD_PRELOAD"] = Library ?? throw new InvalidOperationException("libfaketime is not installed (package faketime)");
        variables["FAKETIME_TIMESTAMP_FILE"] = _file;
        variables["FAKETIME_CACHE_DURATION"] = "1";
        variables["FAKETIME_DONT_FAKE_MONOTONIC"] = "1";
        variables["FAKETIME_FORCE_MONOTONIC_FIX"] = "0"; // leaves timed waits unchanged
        variables["NO_FAKE_STAT"] = "1";
        Set(0);
    }

    public bool IsWrong { get; private set; }

    /// <param name="seconds">The offset from the true time; 0 corrects the clock.</param>
    public void Set(int seconds)
    {
        string offset = seconds.ToString("+0;-0", CultureInfo.InvariantCulture);
        File.WriteAllText(_file + ".new", offset + "\n");
        File.Move(_file + ".new", _file, overwrite: true);
        IsWrong = seconds != 0;
        _log.Note($"wall clock {offset} s");
    }

    /// <summary>Sets the clock and waits until the node's time of day has followed, which needs the same leap at a majority.</summary>
    public Task LeapAsync(int seconds)
    {
        int from = _log.Count;
        Set(seconds);
        return Poll.UntilAsync("the node follows the leap", () => _log.Find(from, "the time of day jumped").Length > 0);
    }
}
