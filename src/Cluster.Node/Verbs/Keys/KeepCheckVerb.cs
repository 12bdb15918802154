using System.CommandLine;
using Cluster.Server.Start;

namespace Cluster.Node.Verbs.Keys;

/// <summary>`keep check`: prints what a <see cref="KeepCheck"/> finds. It changes nothing.</summary>
internal static class KeepCheckVerb
{
    /// <param name="above">The option --keep of the verb `keep`, which may come before the word `check`.</param>
    public static Command Create(Option<string> above)
    {
        var (http, folder) = (SharedOptions.Http(), KeepVerb.Folder("The copy of your folder keep."));
        var from = new Option<string?>("--from")
        {
            Description = "Where this machine reaches the archive, if that is not the cluster's archive.url.",
            HelpName = "URL",
        };
        var command = new Command("check", "Proves a copy of keep: it has the present authority, signs in, and opens the archive. "
            + "Otherwise the exit code is 1.") { folder, from, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            string path = parsed.GetValue(parsed.GetResult(above) is { Implicit: false } ? above : folder)!;
            if (!Directory.Exists(path)) throw new NodeRefusedException($"--keep: {path} is no folder");
            var check = new KeepCheck(new KeepFolder(path), parsed.GetValue(http)!, parsed.GetValue(from), cancellation);
            var findings = await check.RunAsync().ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            foreach (var finding in findings) output.WriteLine($"{finding.Subject}: {(finding.IsGood ? "ok" : "FAILED")}: {finding.Text}");
            return findings.All(finding => finding.IsGood) ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }
}
