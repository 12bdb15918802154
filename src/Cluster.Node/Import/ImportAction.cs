using System.CommandLine;
using Cluster.Commands.Execution;
using Cluster.Feed;

namespace Cluster.Node.Import;

/// <summary>Runs an import or export on a thread that may block, and turns its failures into one line and an exit code.</summary>
internal static class ImportAction
{
    /// <param name="run">Returns false if it has reported a finding.</param>
    /// <param name="aftermath">What an interruption or failure has left.</param>
    public static Task<int> RunAsync(ParseResult parsed, Func<ImportLog, bool> run, Func<string> aftermath) => Task.Factory.StartNew(() =>
    {
        var errors = parsed.InvocationConfiguration.Error;
        try
        {
            using var log = new ImportLog(parsed.InvocationConfiguration.Output, errors);
            return run(log) ? ExitCode.Ok : ExitCode.Failed;
        }
        catch (Exception e) when (e is ImportException or IOException or UnauthorizedAccessException or DumpFormatException
            or CommandLimitException or FeedException or OperationCanceledException)
        {
            string cause = e is OperationCanceledException ? "interrupted" : e.Message.ReplaceLineEndings(" ").TrimEnd('.');
            errors.WriteLine($"cluster: {cause}. {(e is ImportException { IsFinal: true } ? "" : aftermath())}".TrimEnd());
            return e is OperationCanceledException ? ExitCode.Interrupted : ExitCode.Failed;
        }
    }, TaskCreationOptions.LongRunning);
}
