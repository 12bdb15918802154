using System.CommandLine;
using Cluster.Node.Hosting;

namespace Cluster.Node.CommandLine.Move;

/// <summary>Runs an import or export on a thread that may block, and turns its failures into one line and an exit code.</summary>
internal static class MoveAction
{
    /// <param name="run">Returns false if it has reported a finding.</param>
    /// <param name="aftermath">What an interruption or failure has left.</param>
    public static Task<int> RunAsync(ParseResult parsed, Func<MoveLog, bool> run, Func<string> aftermath) => Task.Factory.StartNew(() =>
    {
        var errors = parsed.InvocationConfiguration.Error;
        try
        {
            using var log = new MoveLog(parsed.InvocationConfiguration.Output, errors);
            return run(log) ? ExitCode.Ok : ExitCode.Failed;
        }
        catch (Exception e) when (e is MoveException or IOException or UnauthorizedAccessException or DumpFormatException
            or CommandLimitException or OperationCanceledException)
        {
            string cause = e is OperationCanceledException ? "interrupted" : e.Message.ReplaceLineEndings(" ").TrimEnd('.');
            errors.WriteLine($"cluster: {cause}. {(e is MoveException { IsFinal: true } ? "" : aftermath())}".TrimEnd());
            return e is OperationCanceledException ? ExitCode.Interrupted : ExitCode.Failed;
        }
    }, TaskCreationOptions.LongRunning);
}
