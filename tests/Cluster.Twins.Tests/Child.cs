using System.Collections.Concurrent;
using System.Diagnostics;

namespace Cluster.Twins.Tests;

/// <summary>A process of the runner. Disposing kills it.</summary>
internal sealed class Child : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly Process _process;
    private readonly ConcurrentQueue<string> _errors = [];

    public Child(ProcessStartInfo start)
    {
        // These processes are short, so optimizing their code would cost more than it saves.
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_TC_CallCountThreshold"] = "4000";
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += (_, line) => _errors.Enqueue(line.Data ?? "");
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    private string Failure => $"{_process.StartInfo.FileName} ended:\n{string.Join('\n', _errors.TakeLast(40))}";

    public async Task AwaitLineAsync(string part)
    {
        while (await _process.StandardOutput.ReadLineAsync().WaitAsync(Patience) is { } line)
        {
            if (line.Contains(part, StringComparison.Ordinal)) return;
        }

        await _process.WaitForExitAsync();
        Assert.Fail(Failure);
    }

    public async Task<(bool IsSuccess, string Output)> EndAsync()
    {
        string output = await _process.StandardOutput.ReadToEndAsync();
        await _process.WaitForExitAsync();
        return _process.ExitCode == 0 ? (true, output) : (false, $"{Failure}\n{output}");
    }

    public async Task<string> OutputAsync()
    {
        var (isSuccess, output) = await EndAsync();
        Assert.True(isSuccess, output);
        return output;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}
