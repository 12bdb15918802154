using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Runs the program in a separate process and observes its output. It never outlives the tests: <c>node</c> watches its stdin, and disposal
/// kills the process.
/// </summary>
internal sealed partial class NodeProcess : IDisposable
{
    /// <summary>The keys of the tests' own S3 server, so that the AWS SDK looks for no others.</summary>
    private static readonly (string, string?)[] Cloud =
    [
        ("AWS_ACCESS_KEY_ID", "key-of-the-tests"), ("AWS_SECRET_ACCESS_KEY", "key-of-the-tests"),
        ("AWS_EC2_METADATA_DISABLED", "true"), ("AWS_CSM_ENABLED", "false"),
    ];

    /// <summary>Every listener on a free port; the ready line says which.</summary>
    private static readonly string[] FreePorts =
        ["-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D", "akka.remote.dot-netty.tcp.port=0"];

    private readonly Process _process;
    private readonly NodeLog _log;
    private readonly List<string> _output = [];
    private readonly List<string> _errors = [];
    private readonly TaskCompletionSource _outputEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _disposal = new();
    private bool _isDisposed;
    private int _linesRead;

    private NodeProcess(ProcessStartInfo start, NodeLog log)
    {
        _log = log;
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is null) _outputEnded.TrySetResult();
            else Received(_output, line.Data);
        };
        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is not null) Received(_errors, line.Data);
        };
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        log.Note($"process {_process.Id}: {string.Join(' ', start.ArgumentList)}");
    }

    public static string DefaultProgram =>
        Environment.GetEnvironmentVariable("CLUSTER_PROGRAM")
        ?? Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "Cluster.Node.exe" : "Cluster.Node");

    public int Id => _process.Id;

    /// <summary>A workload may ask while a restart disposes this process.</summary>
    public bool Runs
    {
        get
        {
            lock (_disposal) return !_isDisposed && !_process.HasExited;
        }
    }

    public bool IsStopped { get; private set; }

    /// <summary>True if it was sent a terminating signal.</summary>
    public bool WasEnded { get; private set; }

    /// <summary>Lines on stdout so far.</summary>
    public string[] Output
    {
        get
        {
            lock (_output) return [.. _output];
        }
    }

    /// <summary>Lines on stderr so far.</summary>
    public string[] Errors
    {
        get
        {
            lock (_errors) return [.. _errors];
        }
    }

    /// <summary>All of stderr so far.</summary>
    public string ErrorText => TextOf(Errors);

    /// <summary>A node of its own on free ports.</summary>
    public static NodeProcess StartNode(string folder, params string[] definitions) =>
        StartLoneNode(folder, [.. definitions.SelectMany(definition => (string[])["-D", definition])]);

    /// <inheritdoc cref="StartNode(string, string[])"/>
    public static NodeProcess StartLoneNode(string folder, string[] options, params (string, string?)[] variables)
    {
        // That option changes what a node prints, but only through it can Windows stop one.
        string[] ofSystem = OperatingSystem.IsWindows() ? ["--with-parent"] : [];
        return Start(["node", "--data", folder, .. FreePorts, .. options, .. ofSystem], variables);
    }

    /// <param name="variables">Added to the environment, except those without a value.</param>
    public static NodeProcess StartNode(
        NodeLog log, string? networkNamespace, string? program, (string, string?)[] variables, params IEnumerable<string> arguments) =>
        Start(log, networkNamespace, program, ["node", .. arguments, "--with-parent"], variables);

    public static NodeProcess Start(params string[] arguments) => Start(arguments, variables: []);

    public static NodeProcess Start(string[] arguments, (string, string?)[] variables) =>
        Start(new NodeLog(arguments[0]), null, null, arguments, variables);

    public static NodeProcess Start(NodeLog log, params IEnumerable<string> arguments) => Start(log, null, null, arguments);

    public static NodeProcess StartWithPassword(string? password, NodeLog log, params IEnumerable<string> arguments) =>
        Start(log, null, null, arguments, ("CLUSTER_PASSWORD", password));

    /// <summary>The process kills itself at the given point (CLUSTER_CRASH_POINT).</summary>
    public static NodeProcess StartUntil(string crashPoint, NodeLog log, params IEnumerable<string> arguments) =>
        Start(log, null, null, arguments, ("CLUSTER_CRASH_POINT", crashPoint));

    public static NodeProcess Start(
        NodeLog log, string? networkNamespace, string? program, IEnumerable<string> arguments, params (string, string?)[] variables)
    {
        program ??= DefaultProgram;
        if (networkNamespace is not null)
        {
            arguments = ["netns", "exec", networkNamespace, program, .. arguments]; // exec keeps the process id
            program = "ip";
        }

        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        start.Environment.TryAdd("DOTNET_TieredPGO", "0"); // profiling does not pay off in short-lived nodes
        foreach (var (name, value) in Cloud.Concat(variables))
            if (value is not null) start.Environment[name] = value;
        foreach (string argument in arguments) start.ArgumentList.Add(argument);
        return new NodeProcess(start, log);
    }

    public async Task<ReadyLine> ReadyAsync()
    {
        await LinesAsync("the ready line", lines => lines.Any(ReadyLine.Is));
        int first = Array.FindIndex(Output, ReadyLine.Is);
        _linesRead = Math.Max(_linesRead, first + 1);
        return ReadyLine.Parse(Output[first]);
    }

    /// <summary>The next line of stdout, after the ready line if that was awaited.</summary>
    public async Task<string> LineAsync()
    {
        await LinesAsync("its next line", lines => lines.Length > _linesRead);
        return Output[_linesRead++];
    }

    /// <summary>Waits for the end of stdout, and returns what has not been read.</summary>
    public async Task<string> RestAsync()
    {
        await _outputEnded.Task.WaitAsync(Poll.Patience);
        return TextOf(Output[_linesRead..]);
    }

    /// <summary>Waits for the expected output. Fails immediately if the process exits first.</summary>
    public Task LinesAsync(string what, Func<string[], bool> condition) =>
        Poll.UntilAsync(what, () =>
        {
            bool ended = _outputEnded.Task.IsCompleted; // read first, so that no final line is missed
            if (condition(Output)) return Task.FromResult<string?>(null);
            if (ended) throw new InvalidOperationException($"the process ended before {what}: {string.Join('\n', Errors.TakeLast(3))}");
            return Task.FromResult<string?>("still waiting");
        });

    /// <summary>Writes a line to its stdin.</summary>
    public void Type(string line)
    {
        lock (_process) _process.StandardInput.WriteLine(line);
    }

    public void Send(Signal signal)
    {
        _log.Note($"{signal} to process {Id}");
        if (OperatingSystem.IsWindows() && signal == Signal.Kill) _process.Kill();
        else if (OperatingSystem.IsWindows() && signal == Signal.Terminate) _process.StandardInput.WriteLine();
        else Signals.Send(Id, signal);
        if (signal is Signal.Kill or Signal.Terminate) WasEnded = true;
        if (signal == Signal.Stop) IsStopped = true;
        if (signal == Signal.Continue) IsStopped = false;
    }

    /// <summary>Sends SIGKILL and waits for the process to exit.</summary>
    public async Task KillAsync()
    {
        if (Runs) Send(Signal.Kill);
        await ExitCodeAsync();
    }

    public async Task<int> ExitCodeAsync()
    {
        using var limit = new CancellationTokenSource(Poll.Patience);
        try
        {
            await _process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"process {Id} did not end within {Poll.Patience.TotalSeconds} s");
        }

        _log.Note($"process {Id} ended with code {_process.ExitCode}");
        return _process.ExitCode;
    }

    public void Dispose()
    {
        if (Runs) _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        if (_process.StartInfo.Environment.ContainsKey("FAKETIME_TIMESTAMP_FILE"))
        {
            // libfaketime leaves these behind when it is killed.
            File.Delete($"/dev/shm/faketime_shm_{Id}");
            File.Delete($"/dev/shm/sem.faketime_sem_{Id}");
        }

        lock (_disposal) _isDisposed = true;
        _process.Dispose();
    }

    private static string TextOf(string[] lines) => string.Concat(lines.Select(line => line + '\n'));

    private void Received(List<string> lines, string line)
    {
        lock (lines) lines.Add(line);
        _log.Add(line);
    }
}

/// <summary>`ready name=… resp=… http=… remoting=…`, or the same with `started` from a node that waits for others.</summary>
internal sealed partial record ReadyLine(string Name, IPEndPoint Resp, IPEndPoint Http, Uri Remoting)
{
    public static bool Is(string line) => Pattern().IsMatch(line);

    public static ReadyLine Parse(string line)
    {
        var match = Pattern().Match(line);
        if (!match.Success) throw new FormatException($"not a ready line: {line}");
        return new ReadyLine(
            match.Groups[1].Value, IPEndPoint.Parse(match.Groups[2].Value), IPEndPoint.Parse(match.Groups[3].Value),
            new Uri($"tcp://{match.Groups[4].Value}"));
    }

    [GeneratedRegex(@"^(?:ready|started) name=(\S+) resp=(\S+) http=(\S+) remoting=(\S+)$")]
    private static partial Regex Pattern();
}
