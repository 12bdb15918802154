using Cluster.Buckets;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Storage;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>
/// One bucket of the cluster on this node (docs/design/buckets.md). Thread-safe. Callers pass a head that they have just read.
/// Invariants:
///   I1 a transaction reaches the copy only after a quorum has it;
///   I2 a write runs on a copy that has the whole log, under a lease that had not ended when the request arrived;
///   I3 a request that meets damage runs again on a rebuilt copy, unless a part of its result has left this node.
/// </summary>
internal sealed class ClusterBucket : IAsyncDisposable
{
    private readonly BucketContext _context;
    private readonly Lock _gate = new();
    private readonly BucketTurn _turn;
    private readonly WriteQueue _writes;
    private readonly BucketCopy _copy;
    private readonly RepeatedStep _following;
    private volatile BucketLease? _lease;
    private bool _hasAppended;
    private volatile bool _isClosed;

    /// <summary>The head with the highest generation that a write has brought.</summary>
    private volatile PageLogHead _newest = PageLogHead.Empty;

    public ClusterBucket(BucketContext context)
    {
        (_context, _copy, _following) = (context, new BucketCopy(context, Append), new RepeatedStep("catching up", context.Logger));
        _turn = new BucketTurn(context.Timeout, context.Stop);
        _writes = new WriteQueue(commit => _turn.Run(() => Write(commit)), context.Timeout, context.CatchUpTimeout);
    }

    public bool IsOpen => _copy.IsOpen;

    public string? Problem => IsOpen ? _copy.Loss ?? _following.Problem ?? _lease?.Problem : null;

    /// <summary>Closing it now would wait for work, abandon a snapshot, or end the alarm for a lost page.</summary>
    public bool IsBusy => _turn.IsTaken || _lease?.IsCompacting == true || _copy.Loss is not null;

    /// <summary>The last one that <see cref="TendAsync"/> has seen.</summary>
    public PageLogHead Head { get; private set; } = PageLogHead.Empty;

    public long CopySequence => _copy.Sequence;

    /// <summary>When a write should ask the other replicas again to open their copies, as a tick count.</summary>
    public long NextOpening { get; set; }

    public bool IsClosed => _isClosed;

    /// <summary>Completes after the next work on the copy or the lease. <see cref="TendAsync"/> may then have something to do.</summary>
    public Task Worked => _turn.Progress;

    /// <summary>The bucket has everything up to the head. It stays open during the read, unless it is deleted or damaged.</summary>
    /// <param name="mayRepeat">Whether the read can begin again after it has met damage. By default it can.</param>
    public async Task<T> ReadAsync<T>(PageLogHead head, bool local, Func<Bucket, Task<T>> read, Func<bool>? mayRepeat = null)
    {
        for (bool isFirst = true; ; isFirst = false)
        {
            var bucket = await _turn.FindOrMakeAsync(() => _copy.At(head, local), () => _copy.Reach(head, local), _context.CatchUpTimeout)
                .ConfigureAwait(false);
            try
            {
                return bucket.Sequence > 0
                    ? await read(bucket).ConfigureAwait(false)
                    : throw new PageLogException(PageLogProblem.NotFound, $"{_context.Log.Name} was deleted during the read");
            }
            catch (Exception e) when (WriteGroup.IsDamage(e))
            {
                await _turn.RunAsync(() =>
                {
                    if (_copy.At(head, local) == bucket) Rebuild(e); // Another reader may have been first.
                }).ConfigureAwait(false);
                if (!isFirst || mayRepeat?.Invoke() == false) throw;
            }
        }
    }

    /// <summary>Returns the reply as BSON. Writes that wait together share a commit.</summary>
    public Task<byte[]> WriteAsync(PageLogHead head, BucketWrite write)
    {
        lock (_gate)
            if (head.Generation > _newest.Generation) _newest = head;
        return _writes.RunAsync(write);
    }

    /// <summary>Learns of the slots that exist now, and waits for a write that has begun without them.</summary>
    public async Task StartListingAsync()
    {
        await _context.Demand.RefreshAsync().ConfigureAwait(false);
        await _turn.RunAsync(static () => { }).ConfigureAwait(false);
    }

    /// <summary>Also replaces the log by a snapshot. Writes go on during that.</summary>
    public async Task<byte[]> VacuumAsync(PageLogHead head, BucketCommand vacuum, CancellationToken cancellation)
    {
        await WriteAsync(head, new(open => new("freed", Receipts.RemoveExpired(open)), null, cancellation)).ConfigureAwait(false);
        var (reply, snapshot) = (Array.Empty<byte>(), Task.CompletedTask);
        await _turn.RunAsync(() => Write(copy => (reply, snapshot) = (vacuum(copy, cancellation).Single(), _lease!.ShrinkAsync(copy))))
            .ConfigureAwait(false);
        await snapshot.ConfigureAwait(false);
        return reply;
    }

    /// <summary>Takes a new lease, because each deletion needs a generation of its own.</summary>
    /// <param name="keep">Stores what must outlive the bucket. The lease admits no write between that and the deletion.</param>
    public Task DeleteAsync(Func<BucketLegacy, Task>? keep = null) => _turn.RunAsync(() => Change(() =>
    {
        Acquire();
        if (keep is not null && BucketLog.Exists(_lease!.Head) && ReadLegacy() is { IsEmpty: false } legacy) keep(legacy).Await();
        _hasAppended = true;
        _lease!.Delete();
        EndLease();
        _copy.Discard();
    }));

    /// <summary>Applies new transactions of this node's replica to an open copy, or discards a deleted one. Skips a busy bucket.</summary>
    public Task TendAsync(PageLogHead local)
    {
        Head = local;
        bool isCurrent = _copy.At(local, local: true) is not null && _lease?.HasEnded(local) != true && _following.Problem is null
            && _lease?.Damage is null && _lease?.Problem is null;
        return (isCurrent ? null : _turn.TryStart(() => _following.TryRun(() => Tend(local), _context.Stop))) ?? Task.CompletedTask;
    }

    /// <summary>Reads the head itself, in its turn, because this node may just have recreated the bucket.</summary>
    public Task DiscardIfObsoleteAsync() => _turn.RunAsync(() =>
    {
        if (!BucketCopy.IsObsolete(_context.Folder, _context.Log.ReadHeadAsync(_context.Stop).Await())) return;
        EndLease();
        _copy.Discard();
    });

    public ValueTask DisposeAsync() => new(_turn.RunLastAsync(Close));

    private void Tend(PageLogHead local)
    {
        if (_lease?.Damage is { } damage) Rebuild(damage);
        if (_lease?.HasEnded(local) == true) EndLease();
        if (_lease is { Problem: not null } && _copy.At(_lease.Head, local: false) is { } copy) _lease.CompactIfDue(copy);
        if (!IsOpen || _lease is not null || _copy.At(local, local: true) is not null) return;
        if (BucketLog.Exists(local)) _copy.CatchUp(local: true);
        else _copy.Discard();
    }

    /// <param name="write">Commits at most one transaction.</param>
    private void Write(Action<Bucket> write) => Change(() =>
    {
        if (_lease?.Damage is { } damage) Rebuild(damage);
        if (_lease?.HasEnded(_newest) != false) Acquire(); // I2
        if (BucketLog.IsBeingDeleted(_lease!.Head)) _lease.Delete();
        var bucket = _copy.At(_lease.Head, local: false) ?? _copy.CatchUp(local: false);
        _turn.ReportProgress();
        if (bucket.Sequence != _lease.Head.Position) throw new PageLogException(PageLogProblem.LeaseLost, "another node has taken over");
        if (_lease.Head is { Position: 0, ClearedIn: > 0 }) bucket.InheritedHorizon = _context.ReadLegacyAsync().Await().Horizon;
        using (_copy.Changes) write(bucket);
        if (!_hasAppended) _lease.Confirm();
        _lease.CompactIfDue(bucket);
    });

    private BucketLegacy ReadLegacy()
    {
        try
        {
            var bucket = _copy.At(_lease!.Head, local: false) ?? _copy.CatchUp(local: false);
            using var state = bucket.OpenState();
            var lastIds = state.Collections.Where(one => one.LastId > 0).ToDictionary(one => one.Name!, one => one.LastId);
            return new(Receipts.LatestOf(bucket), lastIds);
        }
        catch (Exception e) when (e is BucketException or IOException or StorageException)
        {
            // A bucket that is damaged, or too large for this disk, must still be deletable.
            _context.Logger.LogWarning(
                "The bucket cannot be read, so all earlier requests count as stale, and generated ids skip ahead: {Problem}",
                e.Message);
            long horizon = _context.Time.GetUtcNow().ToUnixTimeMilliseconds() + Receipts.AheadMillisMax;
            return _context.ReadLegacyAsync().Await().AfterUnreadable(horizon);
        }
    }

    private void Change(Action change)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this); // The queue may ask for a turn for writes that have left it.
        _hasAppended = false;
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                change();
                return;
            }
            catch (Exception e) when (_hasAppended)
            {
                EndLease();
                throw new UnknownOutcomeException(e);
            }
            catch (PageLogException e) when (e.Problem is PageLogProblem.LeaseLost or PageLogProblem.Unreadable)
            {
                EndLease();
                throw;
            }
            catch (Exception e) when (WriteGroup.IsDamage(e))
            {
                Rebuild(e);
                if (!isFirst) throw;
            }
        }
    }

    private void Append(IEnumerable<ReplicationBatch> batches, IReadOnlyList<byte[]> steps)
    {
        try
        {
            _lease!.Commit(batches, steps, _copy.Changes.Finish(), sending: () => _hasAppended = true); // I1
        }
        catch (PageLogException e) when (e.HadNoEffect)
        {
            _hasAppended = false;
            throw;
        }
    }

    private void Acquire()
    {
        EndLease();
        _lease = new BucketLease(_context) { OnCompacted = _turn.ReportProgress };
    }

    private void EndLease() => Interlocked.Exchange(ref _lease, null)?.Dispose();

    private void Rebuild(Exception cause)
    {
        EndLease();
        _copy.Rebuild(cause);
    }

    private void Close()
    {
        _isClosed = true;
        EndLease();
        _copy.Dispose();
    }
}
