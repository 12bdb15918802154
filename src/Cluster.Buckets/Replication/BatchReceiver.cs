namespace Cluster.Buckets.Replication;

/// <summary>
/// Applies batches. The caller holds the writer's lock, except to read the cursor.
/// Invariants:
///   I1 the batches of a transfer form one transaction, so readers and recovery see only states that the primary had;
///   I2 a transfer commits only if its result descends from the replica's state and from the source of each of its batches.
/// </summary>
internal sealed class BatchReceiver(Pager pager)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, CommitId> _sources = [];
    private PageTransaction? _transfer;
    private ReplicationCursor? _staged;

    public ReplicationCursor Cursor
    {
        get
        {
            lock (_gate) return _staged ?? ReplicationCursor.At(pager.State.Commit);
        }
    }

    public bool IsReceiving => _transfer is not null;

    /// <summary>Returns true if the batch made a new state visible.</summary>
    public bool Apply(DecodedBatch batch, bool sync)
    {
        var state = pager.State;
        using (var current = pager.OpenSnapshot())
        {
            var known = batch.To.Sequence <= state.Commit.Sequence ? batch.To : batch.From;
            if (known.Sequence <= state.Commit.Sequence && !current.DescendsFrom(known.Commit)) throw Diverged();
        }

        // The sender of a last batch takes its state for committed, so staged pages do not make that batch a duplicate.
        if (batch.To.IsPartial ? !batch.To.Through.IsAfter(Cursor.Through) : batch.To.Sequence <= state.Commit.Sequence) return false;
        // A source that is behind the earlier one lacks the versions that the staged batches left for later.
        if (batch.To.Sequence < Cursor.Sequence) Abandon();
        if (batch.From.Through.IsAfter(Cursor.Through)) throw Gap($"the batch begins at {batch.From}", Cursor);
        try
        {
            _transfer ??= pager.Begin();
            _sources[batch.To.Generation] = batch.To.Commit;
            var through = Cursor.Through;
            foreach (var page in batch.Pages)
                if (page.Version.IsAfter(through)) _transfer.Receive(Restore(page, state), isStreamed: batch.To.IsPartial);
            if (batch.To.IsPartial)
            {
                if (sync) pager.Wal.Data.StartWriteBack();
                lock (_gate) _staged = batch.To;
                return false;
            }

            _transfer.CommitAs(CheckResult(_transfer, state, batch), sync);
        }
        catch
        {
            Abandon();
            throw;
        }

        Abandon();
        return true;
    }

    /// <summary>Forgets an unfinished transfer.</summary>
    public void Abandon()
    {
        _transfer?.Dispose();
        _transfer = null;
        _sources.Clear();
        lock (_gate) _staged = null;
    }

    private Page Restore(BatchPage entry, BucketState state)
    {
        var (id, page) = (entry.Version.Page, pager.RentPage());
        if (entry.BaseSequence is { } sequence)
        {
            var basis = sequence != 0 && id < state.PageCount ? pager.Read(id, page.Bytes, null) : PageDelta.Zeros;
            if (basis.Sequence != sequence) throw Gap($"a delta needs page {id} of commit {sequence}", ReplicationCursor.At(state.Commit));
            PageDelta.Apply(entry.Bytes.Span, basis.CopyTo(page).Bytes);
        }
        else
        {
            entry.Bytes.CopyTo(page.Bytes);
        }

        return page.IsIntact(id) && page.Sequence == entry.Version.Sequence
            ? page
            : throw BucketException.BadBatch($"page {id} is damaged");
    }

    private BucketState CheckResult(PageTransaction transfer, BucketState before, DecodedBatch last)
    {
        if (!transfer.HasReceived(0)) throw BucketException.BadBatch("page 0 is missing");
        var meta = new MetaPage(transfer.Read(0));
        if (!_sources.Values.Append(before.Commit).All(meta.DescendsFrom)) throw Diverged(); // I2
        if (meta.Commit != last.To.Commit || last.Pages.Any(page => page.Version.Page >= meta.PageCount))
            throw BucketException.BadBatch("its pages disagree with page 0");
        for (int id = before.PageCount; id < meta.PageCount; id++)
            if (!transfer.HasReceived(id)) throw BucketException.BadBatch($"page {id} is missing");
        return new BucketState(meta.Commit, meta.PageCount, IsReplica: true);
    }

    private BucketException Gap(string need, ReplicationCursor cursor) =>
        new(BucketError.ReplicationGap, $"{need}, but {pager.Path} is at {cursor}; continue from there") { Cursor = cursor };

    private BucketException Diverged() =>
        new(BucketError.OtherGeneration, $"the batch and {pager.Path} have different histories; start with an empty replica");
}
