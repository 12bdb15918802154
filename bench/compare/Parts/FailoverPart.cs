using System.Text.Json;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Runs bench/failover for each build, and reads its ledger.</summary>
internal static class FailoverPart
{
    /// <summary>It adds links and addresses, so it runs only after this check that it has left the machine's network.</summary>
    private const string Isolated = "[ \"$(readlink /proc/self/ns/net)\" != \"$0\" ] && ip link set lo up && exec \"$@\"";

    public static void Run(Session session, Workplace place, Results results)
    {
        var options = session.Options;
        if (!options.Has("failover")) return;
        if (!Environment.IsPrivilegedProcess)
        {
            session.Missing.Add("root (for the failover)");
            return;
        }

        results.Failover = [];
        foreach (var (name, reads) in ((string, string)[])[(Names.Cluster, "quorum"), (Names.Leased(Names.Cluster), "lease")])
        {
            Measure(name, options.Program, reads);
            if (options.Before is { } before) Measure(Names.Before(name), before, reads);
        }

        void Measure(string name, string program, string reads) => session.Try($"the failover of {name}", null, () =>
        {
            string folder = place.NewFolder(), ledger = Path.Combine(folder, "ledger");
            var process = place.Start(folder, "unshare",
            [
                "--net", "sh", "-c", Isolated, new FileInfo("/proc/self/ns/net").LinkTarget!,
                Path.GetFullPath("artifacts/bin/failover/release/failover"), "--only", "kill-9", "--runs", $"{options.Kills}",
                "--ledger", ledger, "--reads", reads,
            ], ("CLUSTER_PROGRAM", program));
            process.WaitForExit();
            if (process.ExitCode != 0) throw new IOException(Workplace.LogEnd(folder));
            results.Failover[name] = [.. File.ReadLines(ledger).Select(line =>
                JsonSerializer.Deserialize<Trial>(line)!.Milliseconds ?? throw new IOException("writes did not resume"))];
            session.Say($"{name}: writes resumed after {string.Join(", ", results.Failover[name].Select(time => $"{time:F0}"))} ms");
        });
    }

    private sealed record Trial(double? Milliseconds);
}
