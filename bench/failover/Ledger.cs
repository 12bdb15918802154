using System.Text.Json;

namespace Cluster.Bench.Failover;

/// <summary>
/// Stores one JSON line per run, so that a report can combine several invocations. Without a file, runs are kept in memory. An incomplete
/// line from a killed process is ignored.
/// </summary>
internal sealed class Ledger
{
    private readonly string? _file;
    private readonly List<Trial> _trials = [];

    public Ledger(string? file)
    {
        _file = file;
        if (file is null || !File.Exists(file)) return;
        foreach (string line in File.ReadLines(file))
        {
            try
            {
                if (JsonSerializer.Deserialize<Trial>(line) is { } trial) _trials.Add(trial);
            }
            catch (JsonException)
            {
                Console.Error.WriteLine($"{file}: a damaged line is left out");
            }
        }
    }

    public IReadOnlyList<Trial> Trials => _trials;

    public void Add(Trial trial)
    {
        _trials.Add(trial);
        if (_file is null) return;
        if (Path.GetDirectoryName(_file) is { Length: > 0 } folder) Directory.CreateDirectory(folder);
        File.AppendAllText(_file, JsonSerializer.Serialize(trial) + "\n");
    }
}
