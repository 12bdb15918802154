using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Server.Api.Archive;
using Cluster.Server.Buckets;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Keys.Expiry;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// `archive find --from URL --key K | --bucket NAME | --command FLUSHALL`: finds a change, so that a restore can stop just before it.
/// </summary>
internal static class ArchiveFindVerb
{
    /// <summary>Every shard applies or rejects one FLUSHALL within the command timeout.</summary>
    private const long OneFlushMicros = 5_000_000;

    public static Command Create()
    {
        var source = new ArchiveArguments();
        var key = new Option<string?>("--key") { Description = "Prints every change of this key.", HelpName = "K" };
        var bucket = new Option<string?>("--bucket") { Description = "Prints every deletion of this document bucket.", HelpName = "NAME" };
        var commandName = new Option<string?>("--command")
        {
            Description = "FLUSHALL or FLUSHDB prints each flush of the database, and SWAPDB each swap.",
            HelpName = "NAME",
        };
        var since = new Option<string?>("--since") { Description = "Ignores changes before this time.", HelpName = "T" };
        var until = new Option<string?>("--until") { Description = "Ignores changes after this time.", HelpName = "T" };
        var database = SharedOptions.Database("The database of the key or command (default 0).");
        var json = SharedOptions.Json();
        var command = new Command("find", "Finds the time, shard and record of a key's changes or of a FLUSHALL, so that you can restore "
            + "to just before.") { key, bucket, commandName, database, since, until, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            string? bucketName = parsed.GetValue(bucket);
            string? name = parsed.GetValue(key) ?? bucketName;
            string? what = parsed.GetValue(commandName);
            bool wantsSwaps = "SWAPDB".Equals(what, StringComparison.OrdinalIgnoreCase);
            if (new[] { key, bucket, commandName }.Count(option => parsed.GetValue(option) is not null) != 1)
                throw new NodeRefusedException("specify either --key K or --command FLUSHALL or --bucket NAME");
            if (what?.ToUpperInvariant() is not (null or "FLUSHALL" or "FLUSHDB" or "SWAPDB"))
                throw new NodeRefusedException(
                    $"--command: only FLUSHALL, FLUSHDB and SWAPDB can be searched for, not {what}; use --key to search for a key");
            if (bucketName is not null && parsed.GetValue(database) is not null)
                throw new NodeRefusedException("--db: a bucket is in no database");
            long from = parsed.GetValue(since) is { } after ? RestoreTime.Parse(after) : long.MinValue;
            long through = parsed.GetValue(until) is { } before ? RestoreTime.Parse(before) : long.MaxValue;
            return source.RunAsync(parsed, "nothing was changed", cancellation, async (archive, token) =>
            {
                var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);
                var planning = new RestorePlanSession(archive.Store, catalog, archive.Identities, archive.Retries);
                int number = parsed.GetValue(database) ?? 0;
                byte[]? bytes = name is null ? null : Encoding.UTF8.GetBytes(name);
                var changes = new List<ArchivedChange>();
                var missing = await ChangeSearch.RunAsync(
                    planning,
                    listed => new(archive.Store, listed, archive.Identities, archive.Retries)
                        { From = from, Through = through, Ends = catalog.KnownEnds(), Database = number },
                    ChangeSearch.ShardsOf(catalog, number, bytes), bucketName is null ? bytes : BucketLog.DeletionKey(bucketName),
                    changes.Add, token).ConfigureAwait(false);

                if (bucketName is not null) changes = DeletionsOf(changes);
                if (what is not null) changes.RemoveAll(change => (change.Kind == ArchivedChangeKind.Swap) != wantsSwaps);

                // The changes of one key are already in log order.
                if (bytes is null || catalog.Info is null) changes = [.. changes.OrderBy(static change => (change.Time, change.Lsn.Value))];
                var output = parsed.InvocationConfiguration.Output;
                string deleted = bucketName is null ? "deleted (by a command or by expiry)" : "bucket deleted";
                if (parsed.GetValue(json)) output.WriteLine(Json(changes, missing));
                else Write(changes, missing, deleted, await TargetBeforeAsync(changes, planning, token).ConfigureAwait(false), output);
                return changes.Count > 0 && missing.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
            });
        });
        return command;
    }

    /// <summary>A bucket ends when its deletion mark is set. FLUSHALL does not affect it.</summary>
    private static List<ArchivedChange> DeletionsOf(List<ArchivedChange> ofMark) =>
        [.. from change in ofMark where change.Kind == ArchivedChangeKind.Set select change with { Kind = ArchivedChangeKind.Delete }];

    private static bool IsFlush(ArchivedChange change) => change.Kind is ArchivedChangeKind.FlushAll or ArchivedChangeKind.FlushDatabase;

    /// <summary>
    /// The time just before the last change. A FLUSHALL writes one record per shard at slightly different times, and a restore must stop
    /// before the first of them.
    /// </summary>
    /// <param name="changes">At least one change, sorted by time.</param>
    /// <returns>µs since 1970.</returns>
    internal static long MomentBefore(IReadOnlyList<ArchivedChange> changes)
    {
        int first = changes.Count - 1;
        var shards = new HashSet<int> { changes[first].Shard };
        while (IsFlush(changes[first]) && first > 0 && IsFlush(changes[first - 1])
            && changes[^1].Time - changes[first - 1].Time <= OneFlushMicros && shards.Add(changes[first - 1].Shard)) first--;
        return changes[first].Time - 1;
    }

    /// <summary>What follows --time in a restore that ends before the last change. Null if there is no change.</summary>
    private static async Task<string?> TargetBeforeAsync(List<ArchivedChange> changes, RestorePlanSession planning, CancellationToken token)
    {
        if (changes.Count == 0) return null;
        long time = MomentBefore(changes);
        string choice = changes[^1].Earliest is not null ? " --if-uncertain earlier"
            : await planning.HasFrozenStampsAsync(time, token).ConfigureAwait(false) ? " --if-uncertain stamped"
            : "";
        return RestorePlanner.Moment(time) + choice;
    }

    private static void Write(List<ArchivedChange> changes, List<string> missing, string deleted, string? target, TextWriter output)
    {
        foreach (var change in changes)
        {
            string what = change.Kind switch
            {
                ArchivedChangeKind.Set when change.Tag != 0 => $"changed, a {ChangeSearch.TypeOf(change)}",
                ArchivedChangeKind.Set => string.Create(CultureInfo.InvariantCulture, $"set, {change.ValueBytes} bytes"),
                ArchivedChangeKind.Delete => deleted,
                _ => ChangeSearch.NameOf(change.Kind).ToUpperInvariant(),
            };
            if (change.ExpiresAt != 0) what += $", expires {RestorePlanner.Moment(HeldExpiry.Release(change.ExpiresAt))}";
            if (change.Earliest is not null) what += " (then or earlier: a wrong clock stamped it)";
            output.WriteLine($"{RestorePlanner.Moment(change.Time)}  {ArchiveNames.Shard(change.Shard)}  record {change.Lsn}  {what}");
        }

        foreach (string text in missing) output.WriteLine($"NOT SEARCHED: {text}");
        if (target is null)
        {
            output.WriteLine(missing.Count > 0
                ? "nothing found in the rest"
                : "nothing found: the archived records contain no such change in that period");
            return;
        }

        output.WriteLine($"to restore the state before the last change: cluster archive restore --time {target} …");
    }

    private static string Json(List<ArchivedChange> changes, List<string> missing) =>
        ApiJson.Indented(new { notSearched = missing, changes = changes.Select(RowOf) });

    private static ChangeRow RowOf(ArchivedChange change) => new(
        change.Time, change.Earliest, change.Shard, change.Lsn.Value, ChangeSearch.NameOf(change.Kind),
        change.Tag != 0 ? ChangeSearch.TypeOf(change) : null, change is { Tag: 0, Kind: ArchivedChangeKind.Set } ? change.ValueBytes : null,
        change.ExpiresAt != 0 ? HeldExpiry.Release(change.ExpiresAt) : null);

    private sealed record ChangeRow(
        long Time, [Optional] long? Earliest, int Shard, long Lsn, string Change,
        string? Type = null, long? ValueBytes = null, long? ExpiresAt = null);
}
