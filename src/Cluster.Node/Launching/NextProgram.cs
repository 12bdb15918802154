using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Platform;
using Cluster.Server;
using Cluster.Server.Control.Restarts;
using Cluster.Shards.Topology;

namespace Cluster.Node.Launching;

/// <summary>Tries the program that a restart would run, in a child process with the same arguments and environment.</summary>
internal static partial class NextProgram
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <param name="requiredLevel">The cluster's feature level.</param>
    public static async Task<TrialOutcome> TryAsync(int requiredLevel)
    {
        // Such a process goes on with the program that it has.
        if (ProcessCalls.NextLine() is not { } line) return new(Release.Version, Problem: null);
        var trial = await RunAsync([.. line, TrialStart.Option]).ConfigureAwait(false);
        if (trial.Failure is null)
            return ReleaseLine().Match(trial.Output) is { Success: true } named
                ? new(named.Groups["release"].Value, Problem: null)
                : Failed(line, "it is not the program `cluster`");

        // Releases up to 0.6.0 have no trial. To go back to one, it must at least run, and support the cluster's level.
        int arguments = Environment.GetCommandLineArgs().Length - 1;
        var older = OlderVersion().Match((await RunAsync([.. line[..^arguments], "version"]).ConfigureAwait(false)).Output);
        if (!older.Success) return Failed(line, trial.Failure);
        var levels = new FeatureRange(NumberOf(older.Groups["lowest"]), NumberOf(older.Groups["highest"]));
        return levels.Refusal("this node", requiredLevel) is { } refusal
            ? Failed(line, refusal)
            : new(older.Groups["release"].Value, Problem: null);
    }

    private static TrialOutcome Failed(string[] line, string cause) =>
        new(Release: null, $"its next start would fail with {line[0]}: {cause}");

    private static int NumberOf(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);

    private static async Task<(string Output, string? Failure)> RunAsync(string[] line)
    {
        var start = new ProcessStartInfo(line[0], line[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = new Process { StartInfo = start };
        using var patience = new CancellationTokenSource(Patience);
        try
        {
            process.Start();
            process.StandardInput.Close();
            var output = process.StandardOutput.ReadToEndAsync(patience.Token);
            string errors = await process.StandardError.ReadToEndAsync(patience.Token).ConfigureAwait(false);
            await process.WaitForExitAsync(patience.Token).ConfigureAwait(false);
            return (await output.ConfigureAwait(false), process.ExitCode == 0 ? null : CauseIn(errors, process.ExitCode));
        }
        catch (Win32Exception e)
        {
            return ("", $"it cannot be run: {new Win32Exception(e.NativeErrorCode).Message}");
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return ("", $"its trial has not ended within {Patience.TotalSeconds:F0} s");
        }
    }

    /// <summary>The program and the .NET host both name the cause in their first line.</summary>
    private static string CauseIn(string errors, int exitCode) =>
        errors.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) is [var first, ..]
            ? first.StartsWith("cluster: ", StringComparison.Ordinal) ? first["cluster: ".Length..] : first
            : $"it has ended with code {exitCode}";

    [GeneratedRegex(@"^cluster (?<release>\d\S*)$", RegexOptions.Multiline)]
    private static partial Regex ReleaseLine();

    [GeneratedRegex(@"^cluster (?<release>0\.[0-6]\.\S+)\nfeature levels (?<lowest>\d{1,4}) to (?<highest>\d{1,4})")]
    private static partial Regex OlderVersion();
}
