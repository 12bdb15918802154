using System.Globalization;
using System.Text;
using Cluster.Server.Api.Archive;
using Cluster.Server.Resources;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Keys;
using Cluster.Storage.Log;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// `archive restore --keys PATTERN --into HOST:PORT`: restores keys into a running cluster, for example after an accidental delete. It
/// restores them to a temporary folder, then writes them as a client, with their remaining time to live.
/// </summary>
internal static class KeyRestore
{
    public static Task<int> RunAsync(Recovery.RestoreJob job, Recovery.NamedData.Keys named, bool keepsExpired, CancellationToken cancellation) =>
        RunAsync(job.Moment.Archive, job.Moment.Request, named.Pattern, job.Address, !job.Review.Replaces, job.Moment.Scratch, keepsExpired,
            job.Moment.AcceptGap, Console.Out, job.Moment.Errors, cancellation, named.Database);

    public static async Task<int> RunAsync(
        OpenArchive archive, RestoreRequest request, string pattern, string address, bool onlyMissing, string? scratch, bool keepExpired,
        bool acceptGap, TextWriter output, TextWriter errors, CancellationToken cancellation, int? database = null)
    {
        // A restore may take hours before the first key, so the target is checked first.
        (await OpenAsync(address, database ?? 0, cancellation).ConfigureAwait(false)).Dispose();
        var (written, existing) = (0L, 0L);
        bool isNew = scratch is not null && !Path.Exists(scratch);
        try
        {
            using var folder = ScratchFolder.Create(scratch ?? Path.GetTempPath());
            using var writers = new WriterPool();
            using var progress = new ProgressLine(errors);
            byte[] glob = Encoding.UTF8.GetBytes(pattern);
            var options = ArchiveRestoreVerb.OptionsOf(archive, folder.Content, writers, keepExpired, acceptGap, progress) with
                { Waiting = errors.WriteLine, OnlyKeys = pattern == "*" ? null : Wants };
            bool Wants(ReadOnlySpan<byte> name) => !SystemKeys.Contains(name) && GlobPattern.Matches(glob, name);
            var report = await ArchiveRestore.RunAsync(options, request, cancellation).ConfigureAwait(false);
            progress.Dispose();
            foreach (var lacking in report.Lacking) await errors.WriteLineAsync(RestorePlanText.Of(lacking)).ConfigureAwait(false);
            var shards = report.Shards.Where(shard => shard.Shard >= 0).ToList();
            string FolderOf(RestoredShard shard) => Path.Combine(options.Folder, ShardFolders.NameOf(shard.Shard));
            int[] present = database is { } named ? [named] : [.. shards.SelectMany(shard =>
                RestoredKeys.DatabasesOf(options.Environment, FolderOf(shard), shard, report.Cluster.Cluster, cancellation)).Distinct()];
            foreach (int number in present.Order())
            {
                var writer = Write(address, onlyMissing, number, to => shards.ForEach(shard => RestoredKeys.Read(
                    options.Environment, FolderOf(shard), shard, report.Cluster.Cluster, key => GlobPattern.Matches(glob, key.Span),
                    to.Set, to.SetCollection, cancellation, number)), cancellation);
                (written, existing) = (written + writer.Written, existing + writer.Kept);
            }
        }
        finally
        {
            if (isNew && Directory.Exists(scratch) && !Directory.EnumerateFileSystemEntries(scratch).Any()) Directory.Delete(scratch);
        }

        string kept = existing > 0 ? string.Create(CultureInfo.InvariantCulture, $"; {existing} exist and were left alone") : "";
        await output.WriteLineAsync(
            string.Create(CultureInfo.InvariantCulture,
            $"{written} keys were written to {address} as they were at {request}{kept}")).ConfigureAwait(false);
        return ExitCode.Ok;
    }

    /// <summary>Returns the finished writer of one database.</summary>
    private static KeyWriter Write(string address, bool onlyMissing, int database, Action<KeyWriter> fill, CancellationToken cancellation)
    {
        var channels = new List<RespChannel>();
        var writer = new KeyWriter(address, onlyMissing, database, node =>
        {
            bool needsScheme = node != address && address.StartsWith(AdminClient.TlsScheme, StringComparison.Ordinal);
            channels.Add(OpenAsync(needsScheme ? AdminClient.TlsScheme + node : node, database, cancellation).GetAwaiter().GetResult());
            return new KeyConnection(channels[^1].Write, channels[^1].ReadLine);
        });
        try
        {
            fill(writer);
            writer.Finish();
            return writer;
        }
        finally
        {
            channels.ForEach(channel => channel.Dispose());
        }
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
