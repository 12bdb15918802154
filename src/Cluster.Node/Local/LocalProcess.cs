using System.Diagnostics;
using System.Reflection;

namespace Cluster.Node.Local;

/// <summary>
/// A child process of this program. Its stdin is a pipe that closes whenever the parent exits. The child watches it.
/// </summary>
internal sealed class LocalProcess : IDisposable
{
    public const string WithParentOption = "--with-parent";

    private readonly Process _process;

    private LocalProcess(string name, Process process)
    {
        Name = name;
        _process = process;
    }

    public string Name { get; }

    public int Id => _process.Id;

    public Task Ended => _process.WaitForExitAsync();

    public int ExitCode => _process.ExitCode;

    public StreamReader Output => _process.StandardOutput;

    public StreamReader Errors => _process.StandardError;

    public static LocalProcess Start(LocalNode node) => new(
        node.Name,
        Process.Start(OfThisProgram([.. node.Arguments, WithParentOption]))
            ?? throw new InvalidOperationException("the process did not start"));

    /// <summary>How to run this program with pipes for its three streams.</summary>
    public static ProcessStartInfo OfThisProgram(IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo
        {
            FileName = Environment.ProcessPath ?? throw new InvalidOperationException("the path of this program is not known"),
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardOutputEncoding = StandardStreams.PipeEncoding,
            StandardErrorEncoding = StandardStreams.PipeEncoding,
        };
        // Started as `dotnet Cluster.Node.dll` the program is the second argument.
        if (Path.GetFileNameWithoutExtension(start.FileName) == "dotnet") start.ArgumentList.Add(Assembly.GetExecutingAssembly().Location);
        foreach (string argument in arguments) start.ArgumentList.Add(argument);
        return start;
    }

    /// <summary>A clean stop. It is a line on stdin, because Windows has no signal for a single process.</summary>
    public void AskToStop()
    {
        try
        {
            _process.StandardInput.WriteLine();
        }
        catch (IOException)
        {
            // It has exited.
        }
    }

    public void Kill()
    {
        if (!_process.HasExited) _process.Kill();
    }

    public void Dispose() => _process.Dispose();
}
