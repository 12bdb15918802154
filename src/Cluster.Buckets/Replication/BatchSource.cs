using Cluster.Buckets;

namespace Cluster.Storage.Buckets;

/// <summary>Makes the batches that bring a replica from its cursor to the current state.</summary>
internal sealed class BatchSource(Pager pager, BatchCodec codec)
{
    public bool UsesDeltas => codec.UsesDeltas;

    /// <summary>Null if the cursor is current.</summary>
    public ReplicationBatch? ReadOne(ReplicationCursor from, int maxBytes)
    {
        using var snapshot = Open(from, codec.PagesWithin(maxBytes) + 1, out var changed);
        return Split(from, snapshot.State.Commit, changed, snapshot, null, maxBytes).FirstOrDefault();
    }

    /// <summary>All batches up to the returned snapshot, which the caller disposes after it has read them.</summary>
    public PageSnapshot ReadAll(ReplicationCursor from, int maxBytes, PageSnapshot? basis, out IEnumerable<ReplicationBatch> batches)
    {
        var snapshot = Open(from, int.MaxValue, out var changed);
        batches = Split(from, snapshot.State.Commit, changed, snapshot, basis, maxBytes);
        return snapshot;
    }

    /// <summary>The batches of a transaction that is prepared but not committed.</summary>
    public IEnumerable<ReplicationBatch> ReadPrepared(PageTransaction transaction, int maxBytes)
    {
        using var basis = pager.OpenSnapshot();
        PageVersion[] changed = [.. transaction.ChangedPages.Order().Select(id => new PageVersion(transaction.After.Sequence, id))];
        foreach (var batch in Split(ReplicationCursor.At(transaction.Before), transaction.After, changed, transaction, basis, maxBytes))
            yield return batch;
    }

    private PageSnapshot Open(ReplicationCursor from, int limit, out PageVersion[] changed)
    {
        if (!from.IsWellFormed) throw new BucketException(BucketError.InvalidCursor, $"the cursor {from} is malformed");
        var snapshot = pager.OpenSnapshot(from.Through, limit, out changed);
        try
        {
            var commit = snapshot.State.Commit;
            if (from.Generation == commit.Generation && from.Sequence > commit.Sequence)
                throw new BucketException(BucketError.InvalidCursor, $"the cursor {from} is ahead of commit {commit.Sequence}");
            if (!snapshot.DescendsFrom(from.Commit))
            {
                string remedy = from.IsPartial ? "reopen the replica to drop its unfinished transfer" : "start with an empty replica";
                throw new BucketException(
                    BucketError.OtherGeneration, $"the cursor {from} is not in the history of {pager.Path}; {remedy}");
            }

            // A replica must not get a commit that a power failure could still take from the primary.
            if (changed.Length > 0) pager.Sync();
            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
    }

    private IEnumerable<ReplicationBatch> Split(
        ReplicationCursor from, CommitId target, PageVersion[] changed, IPageReader pages, IPageReader? basis, int maxBytes)
    {
        foreach (var part in changed.Chunk(codec.PagesWithin(maxBytes)))
        {
            var to = ReplicationCursor.At(target, part[^1] == changed[^1] ? default : part[^1]);
            yield return new ReplicationBatch(codec.Write(from, to, part, pages, basis), part.Length, to);
            from = to;
        }
    }
}
