using System.Diagnostics;

namespace Cluster.Scenarios.Harness;

/// <summary>A node's output across all its starts.</summary>
internal sealed class NodeLog(string name)
{
    private const int TailLines = 40;

    private static readonly long Begin = Stopwatch.GetTimestamp();

    private readonly List<string> _lines = [];

    /// <summary>Raised on the thread that reads the process's output.</summary>
    public event Action<string>? Added;

    public void Add(string line)
    {
        Added?.Invoke(line);
        lock (_lines) _lines.Add($"{Stopwatch.GetElapsedTime(Begin).TotalSeconds,8:F3} {name} | {line}");
    }

    /// <summary>Adds a note from the harness to the node's output.</summary>
    public void Note(string text) => Add($"--- {text}");

    public void WriteTo(string file)
    {
        lock (_lines) File.WriteAllLines(file, _lines);
    }

    /// <summary>The lines after the first <paramref name="from"/> that contain one of the texts.</summary>
    public string[] Find(int from, params string[] texts)
    {
        lock (_lines) return [.. _lines.Skip(from).Where(line => texts.Any(text => line.Contains(text, StringComparison.Ordinal)))];
    }

    /// <summary>Lines so far.</summary>
    public int Count
    {
        get
        {
            lock (_lines) return _lines.Count;
        }
    }

    public string Tail()
    {
        lock (_lines) return string.Join('\n', _lines.Skip(Math.Max(0, _lines.Count - TailLines)));
    }
}
