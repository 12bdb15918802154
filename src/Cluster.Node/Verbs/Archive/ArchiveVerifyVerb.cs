using System.CommandLine;
using System.Globalization;
using Cluster.Archive.Verify;
using Cluster.Server.Api.Archive;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive verify --from URL`: reads the whole archive and reports missing or changed objects. Read-only.</summary>
internal static class ArchiveVerifyVerb
{
    public static Command Create()
    {
        var source = new ArchiveArguments();
        var http = new Option<string?>("--at", "--http")
        {
            Description =
                "Address of a running node. Also checks that the archive contains everything the leaders report as archived.",
            HelpName = "HOST:PORT",
        };
        var json = SharedOptions.Json();
        var command = new Command("verify", "Checks an archive's hashes, digest chain and records (encrypted records need --identity); "
            + "exit code 1 if anything is missing or changed.") { http, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) => source.RunAsync(parsed, "nothing was changed", cancellation, async (archive, token) =>
        {
            // Query the leaders first: objects archived during verification may be missing from the listing.
            var heads = parsed.GetValue(http) is { } address
                ? await ArchiveStatusVerb.HeadsAsync(address, token).ConfigureAwait(false)
                : [];
            using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
            var found = await ArchiveVerifier.VerifyAsync(
                archive.Store,
                archive.Root,
                new ArchiveVerifyOptions
                {
                    Retries = archive.Retries,
                    Heads = heads,
                    Identities = archive.Identities,
                    Progress = (done, total) => progress.Show("verify", done, total)
                },
                token).ConfigureAwait(false);
            progress.Dispose();
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(VerificationDocument.Of(archive.Root, found)));
            else Write(archive.Root, found, output);
            return found.IsSound ? ExitCode.Ok : ExitCode.Failed;
        }));
        return command;
    }

    private static void Write(ArchiveRoot root, ArchiveVerification found, TextWriter output)
    {
        foreach (var finding in found.Findings.OrderBy(static finding => finding.IsNotice))
            output.WriteLine($"{(finding.IsNotice ? "notice" : "DAMAGE")}: {finding.Name}: {finding.Text}");
        string read = found.HashesOnly == 0
            ? "every record read"
            : string.Create(CultureInfo.InvariantCulture,
                $"hashes only of {found.HashesOnly} encrypted objects (--identity FILE reads them)");
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"cluster {root.Cluster} generation {root.Generation}: {found.Objects} objects, {found.Bytes >> 20} MiB, {read}; "
            + $"{(found.IsSound ? "sound" : "NOT SOUND: a restore cannot use the objects listed above")}"));
    }
}
