using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Clients;

/// <summary>One client library that writes new keys, and what it saw.</summary>
internal sealed class LibrarySession(string name, IClientLibrary library) : IDisposable
{
    private const int BatchKeys = 12;

    /// <summary>Batches in a row without an error after which a client has recovered.</summary>
    private const int CleanBatches = 3;

    private readonly List<string> _errors = [];
    private int _sent;

    public string Name => name;

    public bool IsCluster => name.EndsWith("cluster", StringComparison.Ordinal);

    public IClientLibrary Library => library;

    public List<string> Acknowledged { get; } = [];

    /// <summary>True if all were acknowledged.</summary>
    public async Task<bool> WriteAsync(int count)
    {
        string[] keys = [.. Enumerable.Range(_sent, count).Select(i => $"{name}:{i}")];
        _sent += count;
        string[] outcomes = await library.SetAsync(keys);
        Acknowledged.AddRange(keys.Where((_, i) => outcomes[i] == "OK"));
        _errors.AddRange(outcomes.Where(outcome => outcome != "OK"));
        return outcomes.All(outcome => outcome == "OK");
    }

    /// <summary>Writes until the fault is over and the client has recovered. Returns a row of the report.</summary>
    public async Task<string> WriteThroughAsync(Task fault)
    {
        _errors.Clear();
        int before = Acknowledged.Count, clean = 0;
        var sinceSuccess = Stopwatch.StartNew();
        double pause = 0;
        await Poll.UntilAsync($"{name} has recovered", async () =>
        {
            clean = fault.IsCompleted ? clean + 1 : 0;
            if (await WriteAsync(BatchKeys))
            {
                pause = Math.Max(pause, sinceSuccess.Elapsed.TotalSeconds);
                sinceSuccess.Restart();
            }
            else clean = 0;
            return clean == CleanBatches ? null : _errors.LastOrDefault("no error");
        }, TimeSpan.FromMilliseconds(50));
        var errors = _errors.CountBy(error => error).Select(error => $"{error.Value} x {error.Key}").DefaultIfEmpty("no error");
        return $"| {name} | {Acknowledged.Count - before} acknowledged | pause {pause:F1} s | {string.Join("; ", errors)} |";
    }

    public void Dispose() => library.Dispose();
}
