using System.CommandLine;
using Cluster.Platform;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Records;
using Cluster.Storage.Repair;

namespace Cluster.Node.Verbs.Offline;

/// <summary>`verify --data DIR [--shard N]`: reads all state files and logs and reports damaged or missing data. Read-only.</summary>
internal static class VerifyVerb
{
    public static Command Create()
    {
        var data = OfflineData.Folder();
        var shard = OfflineData.Shard();
        var command = new Command("verify",
            "Checks the files of a stopped node; exit code 1 if one is damaged or missing.") { data, shard };
        command.SetAction((parsed, cancellation) =>
        {
            string folder = Path.GetFullPath(parsed.GetValue(data)!);
            string? one = parsed.GetValue(shard);
            var output = parsed.InvocationConfiguration.Output;
            var errors = parsed.InvocationConfiguration.Error;
            return Task.FromResult(OfflineData.Run(folder, onlyLooks: true, errors, cancellation, token =>
            {
                using var progress = new ProgressLine(errors);
                bool whole = one is not null || StateFilesCheck.Write(folder, output);
                foreach (string shardFolder in OfflineData.Select(folder, one))
                    whole &= Verify(shardFolder, Path.GetFileName(shardFolder), output, progress, token);
                if (one is null) whole &= SnapshotLeftovers.Write(folder, output);
                if (one is null) whole &= VerifyOthers(folder, output, progress, token);
                return whole ? ExitCode.Ok : ExitCode.Failed;
            }));
        });
        return command;
    }

    /// <summary>The logs of persistence plugins have locks and state files of their own.</summary>
    private static bool VerifyOthers(string dataFolder, TextWriter output, ProgressLine progress, CancellationToken cancellation)
    {
        bool whole = true;
        foreach (string folder in DataFolderFiles.OtherLogs(dataFolder))
        {
            string name = Path.GetRelativePath(dataFolder, folder);
            string owner = Path.GetDirectoryName(folder)!;
            try
            {
                using var held = owner == dataFolder ? null : OfflineData.Hold(owner, onlyLooks: true);
                whole &= Verify(folder, name, output, progress, cancellation, isOfPlugin: true);
            }
            catch (DataFolderInUseException e)
            {
                output.WriteLine($"{name}: not verified: {e.Message}");
                whole = false;
            }
        }

        return whole;
    }

    private static bool Verify(
        string folder, string name, TextWriter output, ProgressLine progress, CancellationToken cancellation, bool isOfPlugin = false)
    {
        bool opens;
        string text;
        try
        {
            void Show(long done, long total) => progress.Show(name, done, total);
            var found = isOfPlugin
                ? LogVerifier.VerifyPluginLog(CurrentPlatform.Files, folder, Show, cancellation)
                : LogVerifier.Verify(CurrentPlatform.Files, folder, Show, cancellation);
            opens = found.Opens && found.SharedWalDamage is null;
            text = Describe(found);
        }
        catch (StorageException e)
        {
            opens = false;
            text = $"cannot be verified: {e.Message}";
        }

        progress.Dispose();
        output.WriteLine($"{name}: {text}");
        return opens;
    }

    internal static string Describe(LogVerification found)
    {
        string records = found.First.IsNone
            ? "no records"
            : $"LSN {found.First} to {found.Last} in {found.Segments.Count} files, committed to {found.Commit}";
        if (found.Manifest is { } manifest) records += $"; merged to {manifest.MergedThrough} into {manifest.Files.Count} files";
        string verdict = found switch
        {
            { StateDamage: { } state } => $"DAMAGED: {state}",
            { ManifestDamage: { } list } => $"DAMAGED: {list}",
            { SharedWalDamage: { } shared, Opens: true } => $"DAMAGED: {shared}. The shard opens, "
                + "but after a power loss it may lack acknowledged records",
            { Damage: { IsTornTail: true } torn } => $"ok; a torn tail at offset {torn.Offset} of {Path.GetFileName(torn.Path)} "
                + $"({torn.Reason}) will be truncated, nothing durable is missing",
            { Damage: { } damage } => $"DAMAGED at offset {damage.Offset} of {Path.GetFileName(damage.Path)}, LSN {damage.Lsn}: "
                + $"{damage.Reason}, but {damage.Evidence}; records up to {Lsn.Max(damage.LastKnown, damage.Lsn)} are affected",
            { TruncationUnfinished: true } => "ok; an interrupted truncation will be finished",
            _ => "ok",
        };
        bool isInDoubt = found.IsDoubtful && found.StateDamage is null;
        return $"{records}; {verdict}{(isInDoubt ? "; may lack acknowledged records, so it votes only if it is the only copy" : "")}";
    }
}
