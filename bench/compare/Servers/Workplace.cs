using System.Diagnostics;

namespace Cluster.Bench.Compare.Servers;

/// <summary>The folders, ports and processes of a run. Disposal, from any thread, kills the processes and deletes their data.</summary>
internal sealed class Workplace(int firstPort) : IDisposable
{
    // On the disk of the checkout: the temporary folder may be memory.
    private readonly string _root = Path.GetFullPath($"artifacts/bench/run-{Environment.ProcessId}");
    private readonly List<Process> _processes = [];
    private readonly Lock _gate = new();
    private int _port = firstPort;
    private int _folders;
    private bool _isDisposed;

    public bool IsDisposed => Volatile.Read(ref _isDisposed);

    public int NextPort() => _port++;

    public string NewFolder() => Directory.CreateDirectory(Path.Combine(_root, $"{++_folders}")).FullName;

    /// <summary>The program's output goes to the file <c>log</c> in its folder.</summary>
    public Process Start(string folder, string program, IEnumerable<string> arguments, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo("sh", ["-c", "exec \"$@\" >>log 2>&1", "sh", program, .. arguments]) { WorkingDirectory = folder };
        foreach (var (name, value) in variables) start.Environment[name] = value;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _processes.Add(Process.Start(start)!);
            return _processes[^1];
        }
    }

    /// <summary>Kills all processes and deletes all folders, so that the next servers have the machine to themselves.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            foreach (var process in _processes) process.Kill(entireProcessTree: true);
            foreach (var process in _processes) process.WaitForExit();
            _processes.Clear();
            if (Directory.Exists(_root)) Directory.Delete(_root, recursive: true);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Clear();
        }
    }

    public static string LogEnd(string folder) =>
        string.Join('\n', File.ReadLines(Path.Combine(folder, "log")).TakeLast(5).Select(line => line[..Math.Min(line.Length, 300)]));

    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Select(folder => Path.GetFullPath(Path.Combine(folder, program))).FirstOrDefault(File.Exists);

    /// <summary>The first line that a short command prints.</summary>
    public static string Ask(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output.Split('\n')[0];
    }
}
