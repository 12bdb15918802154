using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Bench.Resync;

/// <summary>Runs the benchmark in a network namespace of its own, so that none of its traffic can leave the machine.</summary>
internal static class Isolation
{
    /// <summary>Holds the namespace of the process that started this one.</summary>
    private const string OuterVariable = "CLUSTER_BENCH_OUTER_NETWORK";

    private static string Namespace => new FileInfo("/proc/self/ns/net").LinkTarget!;

    /// <summary>Returns null inside the namespace. Otherwise it runs the program there, and returns its exit code.</summary>
    public static int? Enter(string[] arguments)
    {
        if (Environment.GetEnvironmentVariable(OuterVariable) is { } outer)
        {
            // The table of routes has a header line.
            if (outer == Namespace || File.ReadAllLines("/proc/self/net/route").Length > 1)
                throw new InvalidOperationException("not in an empty network namespace");
            Shell.Run("ip", "link", "set", "lo", "up");
            return null;
        }

        var start = new ProcessStartInfo("unshare", ["--net", "dotnet", typeof(Isolation).Assembly.Location, .. arguments]);
        start.Environment[OuterVariable] = Namespace;
        using var inner = Process.Start(start)!;
        inner.WaitForExit();
        return inner.ExitCode;
    }
}
