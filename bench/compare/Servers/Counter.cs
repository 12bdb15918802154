using System.Diagnostics;
using System.Globalization;
using System.Net.Security;

namespace Cluster.Bench.Compare.Servers;

/// <summary>
/// Counts what the processes of a server do during one measurement. Unlike times, counts hardly depend on what else the machine does.
/// </summary>
/// <param name="httpPorts">Those of Cluster's nodes. Other servers have no metrics.</param>
/// <param name="tls">For nodes whose HTTP ports have TLS.</param>
internal sealed class Counter(Process[] processes, int[] httpPorts, SslClientAuthenticationOptions? tls)
{
    public const string SystemCalls = "system calls", Switches = "thread switches";

    private const string CallEvent = "raw_syscalls:sys_enter";

    private static readonly (string Name, string Metric)[] Metrics =
    [
        ("bytes allocated", "dotnet_allocated_bytes_total"), ("frames", "cluster_link_sent_frames_total"),
        ("bytes between nodes", "cluster_link_sent_bytes_total"), ("bytes to files", "cluster_storage_written_bytes_total"),
        ("syncs", "cluster_storage_syncs_total"),
    ];

    public static IEnumerable<string> Names => [.. Metrics.Select(metric => metric.Name), SystemCalls, Switches];

    /// <summary>The sum of all samples of a metric on all nodes.</summary>
    public static double Sum(string[] pages, string metric) => pages.SelectMany(page => page.Split('\n'))
        .Where(line => line.Split('{', ' ')[0] == metric).Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    public static string[] Scrape(IEnumerable<int> httpPorts, SslClientAuthenticationOptions? tls)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = tls ?? new() });
        string scheme = tls is null ? "http" : "https";
        return [.. httpPorts.Select(port => http.GetStringAsync($"{scheme}://127.0.0.1:{port}/metrics").GetAwaiter().GetResult())];
    }

    /// <summary>Returns the totals by name. System calls are missing unless `perf` may trace them.</summary>
    public Dictionary<string, double> During(Action measure, bool tracesCalls = true)
    {
        var (pagesBefore, switchesBefore) = (Scrape(httpPorts, tls), SwitchesByThread());
        using var perf = tracesCalls && Workplace.Find("perf") is not null ? StartPerf() : null;
        try
        {
            measure();
        }
        finally
        {
            perf?.StandardInput.Close();
        }

        Dictionary<string, double> counts = [];
        counts[Switches] = SwitchesByThread().Sum(thread => thread.Value - switchesBefore.GetValueOrDefault(thread.Key));
        string[] pages = Scrape(httpPorts, tls);
        foreach (var (name, metric) in pages is [] ? [] : Metrics) counts[name] = Sum(pages, metric) - Sum(pagesBefore, metric);
        string? line = perf?.StandardError.ReadToEnd().Split('\n').FirstOrDefault(line => line.Contains($",{CallEvent}"));
        if (long.TryParse(line?.Split(',')[0], CultureInfo.InvariantCulture, out long calls)) counts[SystemCalls] = calls;
        return counts;
    }

    /// <summary>It counts from the first line of its child until the child's input closes.</summary>
    private Process StartPerf()
    {
        string ids = string.Join(',', processes.Select(process => process.Id));
        var perf = Process.Start(new ProcessStartInfo("perf", ["stat", "-x,", "-e", CallEvent, "-p", ids, "--", "sh", "-c", "echo; cat"])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        perf.StandardOutput.ReadLine();
        return perf;
    }

    private Dictionary<string, long> SwitchesByThread()
    {
        Dictionary<string, long> switches = [];
        foreach (string thread in processes.SelectMany(process => Directory.GetDirectories($"/proc/{process.Id}/task")))
        {
            try
            {
                switches[thread] = File.ReadLines($"{thread}/status").Where(line => line.Contains("ctxt_switches:"))
                    .Sum(line => long.Parse(line.Split('\t')[^1], CultureInfo.InvariantCulture));
            }
            catch (IOException) when (!Directory.Exists(thread))
            {
                // An idle thread of a pool has ended.
            }
        }

        return switches;
    }
}
