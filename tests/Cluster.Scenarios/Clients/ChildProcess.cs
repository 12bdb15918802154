using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Clients;

/// <summary>A program that a test talks to over its standard streams. Disposing kills it.</summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;
    private readonly Task<string> _errors;

    public ChildProcess(string program, params string[] arguments)
    {
        _process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _errors = _process.StandardError.ReadToEndAsync();
    }

    public async Task<string> AskAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        return await LineAsync();
    }

    public async Task<string> LineAsync() =>
        await _process.StandardOutput.ReadLineAsync().WaitAsync(Poll.Patience)
        ?? throw new InvalidOperationException($"{_process.StartInfo.FileName} ended: {await _errors}");

    /// <summary>Writes all input. Returns stdout followed by stderr.</summary>
    public async Task<string> FinishAsync(string input = "")
    {
        var output = _process.StandardOutput.ReadToEndAsync();
        await _process.StandardInput.WriteAsync(input).WaitAsync(Poll.Patience);
        _process.StandardInput.Close();
        return (await output.WaitAsync(Poll.Patience) + await _errors).Trim();
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
    }
}
