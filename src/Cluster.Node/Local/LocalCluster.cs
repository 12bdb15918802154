using Cluster.Commands.SortedSets;

namespace Cluster.Node.Local;

/// <summary>
/// Runs the nodes of a plan and relays their output: ready lines to stdout, and logs to stderr prefixed with the node name. A node that
/// exits is reported and not restarted. If it exits during its start, the cluster stops with its exit code.
/// </summary>
internal sealed class LocalCluster(LocalPlan plan, TextWriter output, TextWriter errors) : IAsyncDisposable
{
    /// <summary>A node that has not stopped by then is killed.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20);

    private readonly TextWriter _output = TextWriter.Synchronized(output);
    private readonly TextWriter _errors = TextWriter.Synchronized(errors);
    private readonly List<LocalProcess> _processes = [];
    private readonly List<Task> _pumps = [];
    private readonly TaskCompletionSource<int> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _allEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private readonly SortedSet<string> _readyLines = new(StringComparer.Ordinal);
    private int _ended;
    private volatile bool _stopping;

    public async Task<int> RunAsync(Task stopAsked)
    {
        foreach (var node in plan.Nodes)
        {
            var process = LocalProcess.Start(node);
            _processes.Add(process);
            _pumps.Add(FollowAsync(process));
        }

        var first = await Task.WhenAny(stopAsked, _failed.Task, _allEnded.Task).ConfigureAwait(false);
        await StopAsync().ConfigureAwait(false);
        if (first == stopAsked) return ExitCode.Ok;
        return _failed.Task.IsCompletedSuccessfully ? await _failed.Task.ConfigureAwait(false) : ExitCode.Failed;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes) process.Kill();
        await Task.WhenAll(_pumps).ConfigureAwait(false);
        foreach (var process in _processes) process.Dispose();
    }

    private async Task StopAsync()
    {
        _stopping = true;
        foreach (var process in _processes) process.AskToStop();
        var all = Task.WhenAll(_processes.Select(process => process.Ended));
        if (await Task.WhenAny(all, Task.Delay(StopTimeout)).ConfigureAwait(false) == all) return;
        foreach (var process in _processes) process.Kill();
    }

    private async Task FollowAsync(LocalProcess process)
    {
        bool ready = false, hasStarted = false;
        var logging = PumpErrorsAsync(process);
        while (await process.Output.ReadLineAsync().ConfigureAwait(false) is { } line)
        {
            await _output.WriteLineAsync(line).ConfigureAwait(false);
            await _output.FlushAsync().ConfigureAwait(false);
            hasStarted |= line.StartsWith("started ", StringComparison.Ordinal);
            if (ready || !line.StartsWith("ready ", StringComparison.Ordinal)) continue;
            ready = true;
            ReadyCounted(line);
        }

        await logging.ConfigureAwait(false);
        await process.Ended.ConfigureAwait(false);
        EndCounted(process, ready || hasStarted);
    }

    /// <summary>A line of JSON has the node's name already.</summary>
    private async Task PumpErrorsAsync(LocalProcess process)
    {
        while (await process.Errors.ReadLineAsync().ConfigureAwait(false) is { } line)
            await _errors.WriteLineAsync(line is ['{', ..] ? line : $"{process.Name} | {line}").ConfigureAwait(false);
    }

    private void ReadyCounted(string line)
    {
        lock (_lock)
        {
            _readyLines.Add(line);
            if (_readyLines.Count < plan.Nodes.Length) return;
        }

        _output.WriteLine($"cluster ready nodes={plan.Nodes.Length}");
        var addresses = _readyLines.Select(ready => (FieldOf(ready, "resp="), FieldOf(ready, "http=")));
        foreach (string greeting in plan.Greeting?.Invoke([.. addresses]) ?? []) _output.WriteLine(greeting);
        _output.Flush();
    }

    private static string FieldOf(string readyLine, string name) =>
        readyLine.Split(' ').First(field => field.StartsWith(name, StringComparison.Ordinal))[name.Length..];

    private void EndCounted(LocalProcess process, bool hasStarted)
    {
        if (!_stopping)
        {
            _errors.WriteLine($"{process.Name} | ended with code {process.ExitCode}");
            if (!hasStarted) _failed.TrySetResult(process.ExitCode == ExitCode.Refused ? ExitCode.Refused : ExitCode.Failed);
        }

        lock (_lock)
        {
            if (++_ended < plan.Nodes.Length) return;
        }

        _allEnded.TrySetResult();
    }
}
