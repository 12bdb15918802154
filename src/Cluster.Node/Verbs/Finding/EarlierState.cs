using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Archive;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Finding;

/// <summary>
/// A record of a bucket, database or journal has only new pages, so its meaning depends on the state before it. A search restores that
/// state at its first record in a shard and after each hole, and follows the records from there.
/// </summary>
/// <param name="scratch">The place for temporary files; null for the system's.</param>
internal sealed class EarlierState(OpenArchive archive, RestorePlanSession planning, string? scratch)
{
    private int? _shard;
    private Lsn _last;
    private List<Lsn> _holes = [];

    public string Scratch => scratch ?? Path.GetTempPath();

    /// <summary>Whether the search has seen all records between the one of the previous call and this one.</summary>
    public bool Continues(ArchivedChange change)
    {
        bool continues = _shard == change.Shard && !_holes.Exists(hole => hole > _last && hole < change.Lsn);
        if (_shard != change.Shard) _holes = [.. planning.Catalog.Chains(change.Shard).Holes.Select(hole => hole.First)];
        _shard = change.Shard;
        _last = change.Lsn;
        return continues;
    }

    /// <summary>Restores some keys of the record's shard as they were just before it. It needs no other shard, and no clock.</summary>
    public Task<ArchivedKeys> BeforeAsync(ArchivedChange change, Func<ReadOnlySpan<byte>, bool> wants, CancellationToken cancellation)
    {
        var request = RestoreRequest.AtRecord(change.Shard, change.Lsn - 1, onlyShard: true);
        return ArchivedKeys.ReadAsync(new(archive, request, TextWriter.Null) { Scratch = scratch, AcceptGap = true }, wants, cancellation);
    }
}
