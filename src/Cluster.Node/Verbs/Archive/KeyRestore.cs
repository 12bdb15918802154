using System.Globalization;
using System.Text;
using Cluster.Server.Api.Archive;
using Cluster.Server.Resources;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Log;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// `archive restore --keys PATTERN --into HOST:PORT`: restores keys into a running cluster, for example after an accidental delete. It
/// restores them to a temporary folder, then writes them as a client, with their remaining time to live.
/// </summary>
internal static class KeyRestore
{
    public static async Task<int> RunAsync(
        OpenArchive archive, RestoreRequest request, string pattern, string address, bool onlyMissing, string? scratch, bool keepExpired,
        bool acceptGap, TextWriter output, TextWriter errors, CancellationToken cancellation, int database = 0)
    {
        // Only a check: a restore may take hours before the first key.
        (await OpenAsync(address, database, cancellation).ConfigureAwait(false)).Dispose();
        var channels = new List<RespChannel>();
        var writer = new KeyWriter(address, onlyMissing, database, node =>
        {
            bool needsScheme = node != address && address.StartsWith(AdminClient.TlsScheme, StringComparison.Ordinal);
            channels.Add(OpenAsync(needsScheme ? AdminClient.TlsScheme + node : node, database, cancellation).GetAwaiter().GetResult());
            return new KeyConnection(channels[^1].Write, channels[^1].ReadLine);
        });
        bool isNew = scratch is not null && !Path.Exists(scratch);
        try
        {
            using var folder = ScratchFolder.Create(scratch ?? Path.GetTempPath());
            using var writers = new WriterPool();
            using var progress = new ProgressLine(errors);
            byte[] glob = Encoding.UTF8.GetBytes(pattern);
            var options = ArchiveRestoreVerb.OptionsOf(archive, folder.Content, writers, keepExpired, acceptGap, progress) with
                { Waiting = errors.WriteLine, OnlyKeys = pattern == "*" ? null : name => GlobPattern.Matches(glob, name) };
            var report = await ArchiveRestore.RunAsync(options, request, cancellation).ConfigureAwait(false);
            progress.Dispose();
            foreach (var lacking in report.Lacking) await errors.WriteLineAsync(RestorePlanText.Of(lacking)).ConfigureAwait(false);
            foreach (var shard in report.Shards)
            {
                if (shard.Shard < 0) continue;
                RestoredKeys.Read(
                    options.Environment,
                    Path.Combine(options.Folder, ShardFolders.NameOf(shard.Shard)),
                    shard,
                    report.Cluster.Cluster,
                    key => GlobPattern.Matches(glob, key.Span),
                    writer.Set,
                    writer.SetCollection,
                    cancellation,
                    database);
            }

            writer.Finish();
        }
        finally
        {
            channels.ForEach(channel => channel.Dispose());
            if (isNew && Directory.Exists(scratch) && !Directory.EnumerateFileSystemEntries(scratch).Any()) Directory.Delete(scratch);
        }

        string kept = writer.Kept > 0 ? string.Create(CultureInfo.InvariantCulture, $"; {writer.Kept} exist and were left alone") : "";
        await output.WriteLineAsync(
            string.Create(CultureInfo.InvariantCulture,
            $"{writer.Written} keys were written to {address} as they were at {request}{kept}")).ConfigureAwait(false);
        return ExitCode.Ok;
    }

    private static async Task<RespChannel> OpenAsync(string address, int database, CancellationToken cancellation)
    {
        var channel = await AdminClient.OpenRespAsync(address, "--into", cancellation).ConfigureAwait(false);
        AdminClient.EndReadOnly(channel);
        string reply = database == 0 ? "+OK" : channel.Send(["SELECT", $"{database}"]);
        if (reply == "+OK") return channel;
        channel.Dispose();
        throw new NodeRefusedException($"--db: the cluster refuses database {database}: {reply.TrimStart('-')}");
    }
}
