using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Cluster.TestKit;

/// <summary>One run of <see cref="NodeProgram"/>, with the runtime and the libraries of the tests.</summary>
internal sealed class NodeProcess : IDisposable
{
    private readonly Process _process;
    private readonly SemaphoreSlim _oneQuestion = new(1);

    public NodeProcess(IEnumerable<string> files, Action<string> log)
    {
        string dependencies = DependencyFile();
        string runtime = dependencies[..^".deps.json".Length] + ".runtimeconfig.json";
        string[] arguments = ["exec", "--depsfile", dependencies, "--runtimeconfig", runtime, typeof(NodeProgram).Assembly.Location];
        _process = new Process
        {
            StartInfo = new ProcessStartInfo(Host(), [.. arguments, .. files])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, CreateNoWindow = true,
            },
        };
        _process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is { } text) log(text);
        };
        _process.Start();
        _process.BeginErrorReadLine();
    }

    public bool HasExited => _process.HasExited;

    /// <summary>Null if the process has ended.</summary>
    public async Task<string?> AskAsync(string question)
    {
        await _oneQuestion.WaitAsync().ConfigureAwait(false);
        try
        {
            await _process.StandardInput.WriteLineAsync(question).ConfigureAwait(false);
            return await _process.StandardOutput.ReadLineAsync().ConfigureAwait(false);
        }
        catch (IOException)
        {
            return null;
        }
        finally
        {
            _oneQuestion.Release();
        }
    }

    public Task KillAsync()
    {
        _process.Kill();
        return WaitForExitAsync();
    }

    /// <summary>Its log is complete then.</summary>
    public Task WaitForExitAsync() => _process.WaitForExitAsync();

    public void Dispose()
    {
        _process.Dispose();
        _oneQuestion.Dispose();
    }

    private static string DependencyFile() =>
        (AppContext.GetData("APP_CONTEXT_DEPS_FILES") as string)?.Split(';')[0] is { Length: > 0 } file && File.Exists(file)
            ? file
            : throw new NotSupportedException("Cluster.TestKit needs the tests' deps.json, which a single-file program lacks.");

    /// <summary>The runtime is in shared/Microsoft.NETCore.App/VERSION below it.</summary>
    private static string Host() => Path.GetFullPath(
        Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", "..", OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet"));
}
