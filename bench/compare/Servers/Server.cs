using System.Diagnostics;
using System.Globalization;
using System.Net;
using Cluster.Bench.Compare.Load;

namespace Cluster.Bench.Compare.Servers;

/// <summary>A running store: one process, several, or none on this machine.</summary>
internal sealed class Server(Target target, Process[] processes)
{
    /// <summary>The unit of the times in /proc.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    public Target Target => target;

    /// <summary>It compiles its hot code under its first load.</summary>
    public bool IsCold { get; set; }

    /// <summary>What it has done so far to reclaim the space of overwritten values, and the unit of that number.</summary>
    public (Func<double> Read, string Unit)? Compaction { get; init; }

    /// <summary>One that serves reads, and that <see cref="Target"/> leaves out.</summary>
    public DnsEndPoint? Replica { get; init; }

    /// <summary>Those of Cluster's nodes.</summary>
    public int[] HttpPorts { get; init; } = [];

    /// <summary>Null for a server on other machines.</summary>
    public Counter? Counter => processes is [] ? null : new(processes, HttpPorts, target.Tls);

    /// <summary>It includes child processes, such as the one that rewrites Valkey's log. A remote node reports its own.</summary>
    public TimeSpan ProcessorTime() => processes is []
        ? TimeSpan.FromSeconds(target.Addresses.Sum(address => ((string[])["used_cpu_sys", "used_cpu_user"])
            .Sum(field => double.Parse(Resp.Info(target, address, "cpu", field), CultureInfo.InvariantCulture))))
        : Tick * processes.Sum(process => Ticks($"{process.Id}"));

    /// <summary>The processor time of each of its processes on this machine.</summary>
    public TimeSpan[] ProcessTimes() => [.. processes.Select(process => Tick * Ticks($"{process.Id}"))];

    /// <summary>Waits until it has finished its merges or rewrites, which would slow down the next server on this machine.</summary>
    public void Settle(TimeSpan limit)
    {
        for (var clock = Stopwatch.StartNew(); processes is not [] && clock.Elapsed < limit;)
        {
            var before = ProcessorTime();
            Thread.Sleep(10 * Tick);
            if (ProcessorTime() - before <= Tick * Math.Max(1, processes.Length - 1) && !IsRewriting) return;
        }
    }

    /// <summary>Even an idle server takes a little from the others.</summary>
    public void Stop()
    {
        foreach (var process in processes) process.Kill(entireProcessTree: true);
    }

    private bool IsRewriting => processes.Any(process => ChildrenOf($"{process.Id}").Length > 0);

    private static string[] ChildrenOf(string id) =>
        File.ReadAllText($"/proc/{id}/task/{id}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static long Ticks(string id)
    {
        string status = File.ReadAllText($"/proc/{id}/stat");
        // User and system time, of the process and of the children that have ended.
        long ticks = status[(status.LastIndexOf(')') + 2)..].Split(' ')[11..15].Sum(long.Parse);
        try
        {
            return ticks + ChildrenOf(id).Sum(Ticks);
        }
        catch (IOException) when (Directory.Exists($"/proc/{id}"))
        {
            // A child has just ended, and its time has moved to the parent.
            return Ticks(id);
        }
    }
}
