using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Commands.Execution;
using Cluster.Shards.Resharding;

namespace Cluster.Server.Api.Archive;

/// <summary>What `archive find` and the console share of a search in the archive.</summary>
internal static class ChangeSearch
{
    /// <summary>Returns a line for each part of the archive that could not be searched.</summary>
    /// <param name="create">Gets the newest listing.</param>
    public static Task<List<string>> RunAsync(
        RestorePlanSession planning, Func<ArchiveCatalog, ArchiveSearch> create, IEnumerable<int> shards, byte[]? key,
        Action<ArchivedChange> found, CancellationToken cancellation) =>
        RunAsync(planning, create, shards, key, ArchiveSearch.Awaitable(found), cancellation);

    public static async Task<List<string>> RunAsync(
        RestorePlanSession planning, Func<ArchiveCatalog, ArchiveSearch> create, IEnumerable<int> shards, byte[]? key,
        Func<ArchivedChange, Task> found, CancellationToken cancellation)
    {
        // A listing may miss an object that arrives meanwhile. The plan lists again only for the shards that it restores.
        var ends = planning.Catalog.KnownEnds();
        if (shards.Any(shard => planning.Catalog.Chains(shard).Newest?.End < ends.GetValueOrDefault(shard)))
            await planning.RefreshAsync(cancellation).ConfigureAwait(false);
        var latest = await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false);
        var unread = latest.Lacking.Where(item => item.Kind is ArchiveFindingKind.Unreadable or ArchiveFindingKind.Unconfirmed);
        var missing = PlanDocument.LinesOf(unread).ToList();
        var wanted = key is null ? null : (ReadOnlyMemory<byte>?)key;
        foreach (int shard in shards)
        {
            var unsearched = await ArchiveSearch.RunAsync(planning, create, shard, wanted, found, cancellation).ConfigureAwait(false);
            missing.AddRange(unsearched.Select(Describe));
        }

        return missing;
    }

    /// <summary>The shards that have had the key, oldest first. Without a key, those that have had a part of the database.</summary>
    public static List<int> ShardsOf(ArchiveCatalog catalog, int database, byte[]? key)
    {
        var map = ArchivedMap.MapOf(catalog.History, catalog.ShardCount);
        return [.. catalog.RequiredShards.Where(shard => shard >= 0
            && (key is null || catalog.Info is null ? map[shard].Keys.Has(database) : map[shard].Keys.Owns(database, key)))];
    }

    public static string TypeOf(ArchivedChange change) => KeyTags.NameOf(KeyTags.TypeOf(change.Tag));

    public static string NameOf(ArchivedChangeKind kind) => kind switch
    {
        ArchivedChangeKind.Set => "set",
        ArchivedChangeKind.Delete => "delete",
        ArchivedChangeKind.FlushDatabase => "flushdb",
        ArchivedChangeKind.Swap => "swapdb",
        _ => "flushall",
    };

    private static string Describe(UnsearchedRecords records) => records.Last.IsNone
        ? $"all records of {ArchiveNames.Shard(records.Shard)} are missing"
        : $"records {records.First} to {records.Last} of {ArchiveNames.Shard(records.Shard)} are missing or follow a gap";
}
