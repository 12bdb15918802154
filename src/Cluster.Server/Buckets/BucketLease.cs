using Cluster.Buckets;
using Cluster.Buckets.Writes;
using Cluster.Platform.Threading;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>
/// Writes a bucket's page log under one lease. The methods block and take one caller at a time. After a failure, dispose it.
/// Invariant: the newest snapshot and the transactions after it always rebuild the bucket, unless the log has a deletion mark.
/// </summary>
internal sealed class BucketLease : IDisposable
{
    /// <summary>What an entry costs beyond its bytes: its keys, and the time to replay it.</summary>
    private const int EntryWeight = 2048;

    private readonly BucketContext _context;
    private readonly CancellationTokenSource _lifetime;
    private readonly PageLogWriter _writer;
    private readonly RepeatedStep _compaction;
    private Task _snapshot = Task.CompletedTask;
    private long _retryAt;
    private volatile Exception? _damage;

    public BucketLease(BucketContext context)
    {
        (_context, _compaction) = (context, new RepeatedStep("writing a snapshot", context.Logger));
        _lifetime = CancellationTokenSource.CreateLinkedTokenSource(context.Stop);
        try
        {
            _writer = AwaitProgress(AcquireAsync()).Result;
        }
        catch
        {
            _lifetime.Dispose();
            throw;
        }
    }

    /// <summary>Called after each snapshot in the background, which may have found damage or ended the lease.</summary>
    public required Action OnCompacted { get; init; }

    public PageLogHead Head => _writer.Head;

    public string? Problem => _compaction.Problem;

    /// <summary>Set if a snapshot has found the copy damaged.</summary>
    public Exception? Damage => _damage;

    public bool IsCompacting => !_snapshot.IsCompleted;

    /// <summary>Returns when a quorum has the transaction.</summary>
    /// <param name="sending">Called when all pages have been read, before the first leaves this node.</param>
    public void Commit(IEnumerable<ReplicationBatch> batches, IReadOnlyList<byte[]> steps, byte[]? changeList, Action sending) =>
        Append(BucketLog.TransactionLevel, batches, steps, changeList, sending);

    /// <summary>A write may have changed nothing only because the copy is stale.</summary>
    public void Confirm() => AwaitProgress(_writer.ConfirmAsync(isForWrite: true));

    /// <summary>Replaces the transactions by a snapshot, in the background, once they outweigh the last one or it failed.</summary>
    public void CompactIfDue(Bucket bucket)
    {
        if (IsCompacting || Environment.TickCount64 < _retryAt) return;
        var (transactions, snapshots) = (Head.Levels[BucketLog.TransactionLevel], Head.Levels[BucketLog.SnapshotLevel]);
        long weight = transactions.Bytes + (transactions.End - transactions.Start) * EntryWeight;
        bool isDue = weight > Math.Max(snapshots.Bytes, _context.SnapshotAfterBytes) && snapshots.Last != Head.Position;
        if (isDue || Problem is not null) _snapshot = CompactAsync(bucket, keepsLast: true);
    }

    /// <summary>After a vacuum, whose own transaction is as large as a snapshot. A failure becomes <see cref="Problem"/>.</summary>
    public Task ShrinkAsync(Bucket bucket) => _snapshot = CompactAsync(bucket, keepsLast: false);

    /// <summary>The mark deletes the bucket in one record. If the rest is interrupted, the next lease finishes it.</summary>
    public void Delete()
    {
        if (BucketLog.Exists(Head))
        {
            _context.Logger.LogWarning(
                "deleting the bucket after commit {Sequence}; `cluster archive find --bucket` prints the time to restore", Head.Position);
            var mark = new PageLogEntry(BucketLog.DeletionLevel, 1, Head.Position, 1, DateTimeOffset.UtcNow);
            AwaitProgress(_writer.AppendAsync(mark, new MemoryStream([0]), _lifetime.Token));
        }

        AwaitProgress(_writer.ClearAsync());
    }

    public bool HasEnded(PageLogHead seen) => seen.Generation > Head.Generation || _lifetime.IsCancellationRequested;

    public void Dispose()
    {
        _lifetime.Cancel();
        _snapshot.Await();
        _writer.Dispose();
        _lifetime.Dispose();
    }

    private async Task<PageLogWriter> AcquireAsync()
    {
        while (true)
        {
            var head = await _context.Log.ReadHeadAsync(_lifetime.Token).ConfigureAwait(false);
            var attempt = PageLogWriter.TryAcquireAsync(_context.Log, _context.Node, head.Generation, _lifetime.Token);
            if (await attempt.ConfigureAwait(false) is not { } writer) continue;
            try
            {
                // After the lease has begun, because the reader of a slot tells only the holder that it finds.
                await _context.Demand.RefreshAsync().WaitAsync(_lifetime.Token).ConfigureAwait(false);
                return writer;
            }
            catch
            {
                writer.Dispose();
                throw;
            }
        }
    }

    /// <param name="keepsLast">A copy that is one transaction behind, or was just opened, then needs no snapshot.</param>
    private async Task CompactAsync(Bucket bucket, bool keepsLast)
    {
        await _snapshot.ConfigureAwait(false);
        var compacting = WorkerPool.Shared.RunAsync(() => _compaction.TryRun(() => Compact(bucket, keepsLast), _lifetime.Token));
        if (!await compacting.ConfigureAwait(false)) _retryAt = Environment.TickCount64 + _context.SnapshotRetryMillis;
        OnCompacted();
    }

    private void Compact(Bucket bucket, bool keepsLast)
    {
        try
        {
            long sequence = Head.Levels[BucketLog.SnapshotLevel].Last;
            if (sequence < bucket.Sequence) sequence = Append(BucketLog.SnapshotLevel, bucket.ReadWholeBucket(), steps: []);
            AwaitProgress(_writer.TrimAsync(BucketLog.SnapshotLevel, sequence - 1));
            AwaitProgress(_writer.TrimAsync(BucketLog.TransactionLevel, keepsLast ? sequence - 1 : sequence));
        }
        catch (Exception e) when (WriteGroup.IsDamage(e))
        {
            _damage = e;
            throw;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.LeaseLost)
        {
            // No repeat could succeed. The end of the lease ends the alarm.
            _lifetime.Cancel();
            throw;
        }
    }

    private long Append(
        int level, IEnumerable<ReplicationBatch> batches, IReadOnlyList<byte[]> steps, byte[]? changeList = null, Action? sending = null)
    {
        using var content = BucketLog.Write(batches, _context.Folder, out long last, _lifetime.Token);
        var entry = new PageLogEntry(level, level == BucketLog.TransactionLevel ? last : 1, last, content.Length, DateTimeOffset.UtcNow);
        sending?.Invoke();
        AwaitProgress(_writer.AppendAsync(entry, content, note: null, steps, _lifetime.Token, changeList));
        return last;
    }

    /// <summary>A large change may take any time, as long as each of its records commits within the timeout.</summary>
    private T AwaitProgress<T>(T change)
        where T : Task
    {
        for (long? seen = _writer?.Head.Revision; Task.WaitAny([change], _context.Timeout) < 0; seen = _writer?.Head.Revision)
            if (seen == _writer?.Head.Revision) _lifetime.Cancel();
        change.Await();
        return change;
    }
}
