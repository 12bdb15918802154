namespace Cluster.Buckets.Replication;

/// <summary>Makes the batches that bring a replica from its cursor to the current state. Thread-safe.</summary>
internal sealed class BatchSource(Pager pager, BatchCodec codec) : IDisposable
{
    private const int TransfersMax = 4;

    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(5);

    /// <summary>Transfers that writes have overtaken. Each goes on from one snapshot, so it ends however much is written.</summary>
    private readonly List<Transfer> _transfers = [];

    public bool UsesDeltas => codec.UsesDeltas;

    /// <summary>Null if the cursor is current.</summary>
    public ReplicationBatch? ReadOne(ReplicationCursor from, int maxBytes)
    {
        if (from is { IsPartial: true, IsWellFormed: true } && from.Commit != pager.State.Commit)
        {
            lock (_transfers)
            {
                var transfer = _transfers.Find(kept => kept.Serves(from)) ?? TryBegin(from);
                if (transfer is not null) return Continue(transfer, from, maxBytes);
            }
        }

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

    public void Dispose()
    {
        lock (_transfers)
            while (_transfers is [var first, ..]) End(first);
    }

    private Transfer? TryBegin(ReplicationCursor from)
    {
        if (_transfers.Count == TransfersMax) return null;
        var transfer = new Transfer(Open(from, int.MaxValue, out var changed), from, changed);
        transfer.Idle = new Timer(_ => End(transfer));
        _transfers.Add(transfer);
        return transfer;
    }

    private ReplicationBatch? Continue(Transfer transfer, ReplicationCursor from, int maxBytes)
    {
        ReplicationBatch? batch = null;
        try
        {
            int found = Array.BinarySearch(transfer.Changed, from.Through);
            PageVersion[] next = [.. transfer.Changed.Skip(found < 0 ? ~found : found + 1).Take(codec.PagesWithin(maxBytes) + 1)];
            return batch = Split(from, transfer.Snapshot.State.Commit, next, transfer.Snapshot, null, maxBytes).FirstOrDefault();
        }
        finally
        {
            if (batch is { Next.IsPartial: true }) transfer.Idle!.Change(IdleMax, Timeout.InfiniteTimeSpan);
            else End(transfer);
        }
    }

    private void End(Transfer transfer)
    {
        lock (_transfers)
        {
            if (!_transfers.Remove(transfer)) return;
            transfer.Idle!.Dispose();
            transfer.Snapshot.Dispose();
        }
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

    /// <param name="Changed">All pages of the snapshot after <paramref name="Start"/>, in order.</param>
    private sealed record Transfer(PageSnapshot Snapshot, ReplicationCursor Start, PageVersion[] Changed)
    {
        public Timer? Idle { get; set; }

        /// <summary>A replica that did not get the first batch asks with the same cursor again.</summary>
        public bool Serves(ReplicationCursor from) => from == Start
            || (from.Commit == Snapshot.State.Commit && !Start.Through.IsAfter(from.Through) && Changed[^1].IsAfter(from.Through));
    }
}
