using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Cluster.Node.Tests.Support;

/// <summary>Runs the program as a separate process and reads its output.</summary>
internal sealed partial class NodeProcess : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>Every listener on a free port; the ready line says which.</summary>
    private static readonly string[] FreePorts =
        ["-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D", "akka.remote.dot-netty.tcp.port=0"];

    private readonly Process _process;
    private readonly StringBuilder _errors = new();

    private NodeProcess(Process process)
    {
        _process = process;
        process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is not null) lock (_errors) _errors.Append(line.Data).Append('\n');
        };
        process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public string Errors
    {
        get
        {
            lock (_errors) return _errors.ToString();
        }
    }

    public static NodeProcess Start(params string[] arguments) => Start(arguments, heapBytes: 0);

    public static NodeProcess Start(string[] arguments, (string, string)[] variables) => Start(arguments, heapBytes: 0, variables);

    /// <summary>A node whose allocations fail above that many bytes, as in a container.</summary>
    public static NodeProcess StartSmallNode(string folder, long heapBytes) => Start(["node", "--data", folder, .. FreePorts], heapBytes);

    public static NodeProcess StartWithVariables(string folder, params (string, string)[] variables) =>
        Start(["node", "--data", folder, .. FreePorts], heapBytes: 0, variables);

    private static NodeProcess Start(string[] arguments, long heapBytes, params (string, string)[] variables)
    {
        var start = new ProcessStartInfo(BuiltProgram.File)
        {
            RedirectStandardInput = OperatingSystem.IsWindows(),
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        if (heapBytes > 0) start.Environment["DOTNET_GCHeapHardLimit"] = $"{heapBytes:X}";
        foreach (var (name, value) in variables) start.Environment[name] = value;
        foreach (string argument in arguments) start.ArgumentList.Add(argument);
        if (start.RedirectStandardInput && arguments is ["node", ..]) start.ArgumentList.Add("--with-parent");
        return new NodeProcess(Process.Start(start)!);
    }

    public static NodeProcess StartStandalone(string folder) => Start(["node", "--standalone", "--data", folder, .. FreePorts]);

    public static NodeProcess StartNode(string folder, params string[] definitions) =>
        Start(["node", "--data", folder, .. FreePorts, .. definitions.SelectMany(definition => new[] { "-D", definition })]);

    /// <summary>The next line of stdout.</summary>
    public async Task<string> LineAsync()
    {
        using var timeout = new CancellationTokenSource(Patience);
        try
        {
            return await _process.StandardOutput.ReadLineAsync(timeout.Token)
                ?? throw new EndOfStreamException($"the process ended: {Errors}");
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"no line on stdout within {Patience.TotalSeconds} s; stderr: {Errors}");
        }
    }

    /// <summary>All of stdout that has not been read.</summary>
    public Task<string> RestAsync() => _process.StandardOutput.ReadToEndAsync().WaitAsync(Patience);

    public async Task<ReadyLine> ReadyAsync() => ReadyLine.Parse(await LineAsync());

    public void Kill() => _process.Kill();

    public void Terminate()
    {
        if (OperatingSystem.IsWindows()) _process.StandardInput.WriteLine();
        else _ = Signal(_process.Id, 15);
    }

    public async Task<int> ExitCodeAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(Patience);
        return _process.ExitCode;
    }

    public void Dispose()
    {
        if (!_process.HasExited) _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Signal(int process, int signal);
}

/// <summary>`ready name=… resp=… http=… remoting=…`, or the same with `started` from a node that waits for others.</summary>
internal sealed partial record ReadyLine(string Name, IPEndPoint Resp, IPEndPoint Http, string Remoting)
{
    public static ReadyLine Parse(string line)
    {
        var match = Pattern().Match(line);
        if (!match.Success) throw new FormatException($"not a ready line: {line}");
        return new ReadyLine(
            match.Groups[1].Value, IPEndPoint.Parse(match.Groups[2].Value), IPEndPoint.Parse(match.Groups[3].Value), match.Groups[4].Value);
    }

    [GeneratedRegex(@"^(?:ready|started) name=(\S+) resp=(\S+) http=(\S+) remoting=(\S+)$")]
    private static partial Regex Pattern();
}

/// <summary>A client that sends inline commands and reads one line, or one line and a bulk.</summary>
internal sealed class LineClient : IDisposable
{
    private readonly TcpClient _socket = new();
    private StreamReader _reader = StreamReader.Null;

    public static async Task<LineClient> ConnectAsync(IPEndPoint to)
    {
        var client = new LineClient();
        await client._socket.ConnectAsync(to);
        client._reader = new StreamReader(client._socket.GetStream(), Encoding.ASCII);
        return client;
    }

    public async Task<string> CallAsync(string command)
    {
        await _socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n"));
        string? line = await LineAsync();
        return line is not null && line.StartsWith('$') && line != "$-1" ? $"{await LineAsync()}" : line ?? "closed";
    }

    /// <summary>Null when the other side has closed the connection.</summary>
    public async Task<string?> LineAsync()
    {
        try
        {
            return await _reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(30));
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Dispose() => _socket.Dispose();
}
