using System.CommandLine;
using System.Globalization;
using System.Text;
using Cluster.Node.BucketCluster;
using Cluster.Node.Resp;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Node.CommandLine.Archive;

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
            Description = "Prints every use of this command. Only FLUSHALL is supported.",
            HelpName = "NAME",
        };
        var since = new Option<string?>("--since") { Description = "Ignores changes before this time.", HelpName = "T" };
        var until = new Option<string?>("--until") { Description = "Ignores changes after this time.", HelpName = "T" };
        var json = SharedOptions.Json();
        var command = new Command("find", "Finds the time, shard and record of a key's changes or of a FLUSHALL, so that you can restore "
            + "to just before.") { key, bucket, commandName, since, until, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            string? bucketName = parsed.GetValue(bucket);
            string? name = parsed.GetValue(key) ?? bucketName;
            string? what = parsed.GetValue(commandName);
            if (new[] { key, bucket, commandName }.Count(option => parsed.GetValue(option) is not null) != 1)
                throw new NodeRefusedException("specify either --key K or --command FLUSHALL or --bucket NAME");
            if (what is not null && !what.Equals("FLUSHALL", StringComparison.OrdinalIgnoreCase))
                throw new NodeRefusedException($"--command: only FLUSHALL can be searched for, not {what}; use --key to search for a key");
            long from = parsed.GetValue(since) is { } after ? RestoreTime.Parse(after) : long.MinValue;
            long through = parsed.GetValue(until) is { } before ? RestoreTime.Parse(before) : long.MaxValue;
            return source.RunAsync(parsed, "nothing was changed", cancellation, async (archive, token) =>
            {
                var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);

                // Lists again if the leases of a running cluster are ahead of the listing.
                var planning = new RestorePlanSession(archive.Store, catalog, archive.Identities, archive.Retries);
                var latest = await planning.PlanAsync(RestoreRequest.Latest, exact: false, token).ConfigureAwait(false);
                var missing = latest.Lacking.Where(
                    static item => item.Kind is ArchiveFindingKind.Unreadable or ArchiveFindingKind.Unconfirmed)
                    .Select(static item => $"{item.Name}: {item.Text}").ToList();
                var search = new ArchiveSearch(archive.Store, planning.Catalog, archive.Identities, archive.Retries)
                    { From = from, Through = through, Ends = catalog.KnownEnds() };
                byte[]? bytes = name is null ? null : Encoding.UTF8.GetBytes(name);
                var changes = new List<ArchivedChange>();
                foreach (int shard in ShardsOf(catalog, bytes))
                {
                    var wanted = bytes is null ? null : (ReadOnlyMemory<byte>?)bytes;
                    if (bucketName is not null) wanted = BucketLog.DeletionKey(bucketName);
                    missing.AddRange((await search.RunAsync(shard, wanted, changes.Add, token).ConfigureAwait(false)).Select(Describe));
                }

                if (bucketName is not null) changes = DeletionsOf(changes);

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

    private static string TypeOf(ArchivedChange change) => KeyTags.NameOf(KeyTags.TypeOf(change.Tag));

    private static string Describe(UnsearchedRecords records) => records.Last.IsNone
        ? $"all records of {ArchiveNames.Shard(records.Shard)} are missing"
        : $"records {records.First} to {records.Last} of {ArchiveNames.Shard(records.Shard)} are missing or follow a gap";

    private static IEnumerable<int> ShardsOf(ArchiveCatalog catalog, byte[]? key)
    {
        var data = catalog.RequiredShards.Where(static shard => shard >= 0);
        return key is null || catalog.Info is not { } info ? data : [HashSlot.ToShard(HashSlot.Of(key), info.ShardCount)];
    }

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
        while (changes[first].Kind == ArchivedChangeKind.FlushAll && first > 0 && changes[first - 1].Kind == ArchivedChangeKind.FlushAll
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
                ArchivedChangeKind.Set when change.Tag != 0 => $"changed, a {TypeOf(change)}",
                ArchivedChangeKind.Set => string.Create(CultureInfo.InvariantCulture, $"set, {change.ValueBytes} bytes"),
                ArchivedChangeKind.Delete => deleted,
                _ => "FLUSHALL",
            };
            if (change.ExpiresAt != 0) what += $", expires {RestorePlanner.Moment(change.ExpiresAt)}";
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

    private static string Json(List<ArchivedChange> changes, List<string> missing) => JsonOutput.Write(writer =>
    {
        writer.WriteStartArray("notSearched");
        foreach (string text in missing) writer.WriteStringValue(text);
        writer.WriteEndArray();
        writer.WriteStartArray("changes");
        foreach (var change in changes)
        {
            writer.WriteStartObject();
            writer.WriteNumber("time", change.Time);
            if (change.Earliest is { } earliest) writer.WriteNumber("earliest", earliest);
            writer.WriteNumber("shard", change.Shard);
            writer.WriteNumber("lsn", change.Lsn.Value);
            writer.WriteString(
                "change", change.Kind switch { ArchivedChangeKind.Set => "set", ArchivedChangeKind.Delete => "delete", _ => "flushall" });
            if (change.Tag != 0) writer.WriteString("type", TypeOf(change));
            else if (change.Kind == ArchivedChangeKind.Set) writer.WriteNumber("valueBytes", change.ValueBytes);
            if (change.ExpiresAt != 0) writer.WriteNumber("expiresAt", change.ExpiresAt);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    });
}
