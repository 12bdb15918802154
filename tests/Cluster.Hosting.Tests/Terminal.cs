using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;

namespace Cluster.Hosting.Tests;

/// <summary>A shell that runs commands one at a time, as a reader of the README would type them.</summary>
internal sealed class Terminal : IDisposable
{
    private const string Prompt = "@exit ";

    /// <summary>Makes redis-cli format its output for a terminal, and waits for a killed process to exit.</summary>
    private const string Preamble = """
        redis-cli() { command redis-cli --no-raw "$@"; }
        kill() { builtin kill "$@" && for pid; do [[ $pid = -* ]] || tail -f -s 0.1 --pid "$pid" /dev/null; done; }
        """;

    private readonly Process _shell;
    private readonly TimeSpan _patience;
    private readonly ConcurrentQueue<string?> _errors = new();

    /// <param name="ownNetwork">The default ports are then free, whatever runs on this machine.</param>
    public Terminal(string folder, bool ownNetwork, TimeSpan patience)
    {
        _patience = patience;
        string[] command = ownNetwork ? ["unshare", "-rn", "sh", "-c", "ip link set lo up && exec bash"] : ["bash"];
        _shell = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _shell.ErrorDataReceived += (_, line) => _errors.Enqueue(line.Data);
        _shell.BeginErrorReadLine();
        _shell.StandardInput.WriteLine(Preamble.ReplaceLineEndings());
    }

    public string Errors => string.Join('\n', _errors);

    public async Task<(string Output, bool Succeeded)> RunAsync(string command)
    {
        await _shell.StandardInput.WriteLineAsync($"{{ {command}; }} </dev/null; echo {Prompt}$?");
        var output = new StringBuilder();
        while (await _shell.StandardOutput.ReadLineAsync().WaitAsync(_patience) is { } line)
        {
            if (line.Split(Prompt) is [var rest, var code]) return (output + rest, code == "0");
            output.Append(line).Append('\n');
        }

        throw new EndOfStreamException($"the shell has ended: {Errors}");
    }

    /// <summary>Fails unless the command succeeds.</summary>
    public async Task<string> OutputAsync(string command)
    {
        var (output, succeeded) = await RunAsync(command);
        Xunit.Assert.True(succeeded, $"$ {command}\n{output}\nstderr:\n{Errors}");
        return output;
    }

    /// <summary>From now on ./cluster runs on .NET for Windows, and kill takes the process ids of Wine.</summary>
    public Task UseWindowsAsync(string run) => RunAsync(
        $"./cluster() {{ '{run}' '{AppContext.BaseDirectory}Cluster.Node.dll' \"$@\"; }}; "
        + "kill() { for pid; do [[ $pid = -* ]] || wine taskkill /f /pid $pid >&2 || return; done; }");

    /// <summary>Leaves the command running, as in another terminal, and returns its first lines.</summary>
    public Task<(string Output, bool Succeeded)> StartAsync(string command, int lines) =>
        RunAsync($"exec {{output}}< <({command} </dev/null); head -n {lines} <&$output");

    public void Dispose()
    {
        _shell.Kill(entireProcessTree: true);
        _shell.WaitForExit(_patience);
        _shell.Dispose();
    }
}
