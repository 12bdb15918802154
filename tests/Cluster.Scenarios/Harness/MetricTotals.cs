using System.Globalization;

namespace Cluster.Scenarios.Harness;

/// <summary>Adds up counters over all nodes.</summary>
internal sealed class MetricTotals(ThreeNodes cluster, params string[] metrics) : IDisposable
{
    private readonly HttpClient _http = new();

    /// <summary>By how much each has grown during the work.</summary>
    public async Task<double[]> DuringAsync(Func<Task> work)
    {
        double[] before = await TotalsAsync();
        await work();
        return [.. (await TotalsAsync()).Zip(before, static (after, earlier) => after - earlier)];
    }

    public void Dispose() => _http.Dispose();

    private async Task<double[]> TotalsAsync()
    {
        string[] pages = await Task.WhenAll(cluster.All.Select(node => _http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics")));
        var samples = pages.SelectMany(page => page.Split('\n')).ToLookup(line => line.Split('{', ' ')[0], line => line.Split(' ')[^1]);
        return [.. metrics.Select(metric => samples[metric].Sum(value => double.Parse(value, CultureInfo.InvariantCulture)))];
    }
}
