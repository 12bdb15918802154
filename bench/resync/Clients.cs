using System.Diagnostics;
using System.Globalization;
using Cluster.Scenarios.Harness;

namespace Cluster.Bench.Resync;

/// <summary>Runs redis-benchmark against one node.</summary>
internal sealed class Clients : IDisposable
{
    private readonly Process _process;

    /// <summary>The last line of output contains the error reply that stopped it.</summary>
    private volatile string _said = "";

    private Clients(Process process) => _process = process;

    public bool HaveEnded => _process.HasExited;

    /// <summary>Sets that many values under random keys and waits for the end.</summary>
    public static async Task FillAsync(Member node, long count, int valueBytes, long keys)
    {
        using var clients = Start(node, count, valueBytes, keys, pipeline: 16);
        await clients._process.WaitForExitAsync();
        if (clients._process.ExitCode != 0) throw clients.Ended();
    }

    /// <summary>Sets values of 100 bytes, from 50 connections, until it is stopped.</summary>
    public static Clients Begin(Member node, int pipeline = 1) => Start(node, 2_000_000_000, 100, 100_000_000, pipeline);

    /// <summary>The same with other values, from the node's own host.</summary>
    public static Clients BeginBeside(Member node, int valueBytes, long keys, int pipeline) =>
        Start(node, 2_000_000_000, valueBytes, keys, pipeline, "ip", "netns", "exec", node.Host.Namespace!);

    /// <summary>The rate is meaningless if the clients have exited after an error.</summary>
    public void CheckTheyWrite()
    {
        if (HaveEnded) throw Ended();
    }

    /// <summary>Stops sending commands.</summary>
    public void Dispose()
    {
        if (!_process.HasExited) _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private InvalidOperationException Ended()
    {
        _process.WaitForExit(); // also drains its output
        return new InvalidOperationException($"redis-benchmark ended with {_process.ExitCode}: {_said}");
    }

    private static Clients Start(Member node, long count, int valueBytes, long keys, int pipeline, params string[] prefix)
    {
        string[] command =
        [
            .. prefix, "redis-benchmark",
            "-h", node.Host.Address, "-p", Text(node.RespPort), "-t", "set", "-d", Text(valueBytes), "-n", Text(count), "-r", Text(keys),
            "-c", "50", "-P", Text(pipeline), "--csv",
        ];
        var process = Process.Start(
            new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var clients = new Clients(process);
        process.OutputDataReceived += clients.Hear;
        process.ErrorDataReceived += clients.Hear;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return clients;
    }

    private void Hear(object sender, DataReceivedEventArgs line)
    {
        if (!string.IsNullOrWhiteSpace(line.Data)) _said = line.Data;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
