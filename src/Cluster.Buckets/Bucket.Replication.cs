using Cluster.Buckets.Replication;

namespace Cluster.Buckets;

public sealed partial class Bucket
{
    internal const int BatchBytes = 4 << 20;

    private readonly BatchCodec _codec;
    private readonly BatchSource _source;
    private readonly BatchReceiver _receiver;
    private volatile CallbackSender? _sender;

    /// <summary>What this bucket has. Pass a replica's cursor to the primary's <see cref="ReadReplicationBatch"/>.</summary>
    public ReplicationCursor ReplicationCursor => _receiver.Cursor;

    /// <summary>Null without a callback.</summary>
    public ReplicationStatus? ReplicationStatus => _sender?.Status;

    /// <summary>The next pages that a replica lacks, or null if it is current. A batch has at least one page.</summary>
    public ReplicationBatch? ReadReplicationBatch(ReplicationCursor from, int maxBytes = BatchBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        return _source.ReadOne(from, maxBytes);
    }

    /// <summary>
    /// Applies a batch, which makes this bucket a replica, and returns the new cursor. Duplicates are ignored.
    /// The last batch of a transfer makes all its pages durable and visible at once.
    /// </summary>
    public ReplicationCursor ApplyReplicationBatch(ReadOnlyMemory<byte> data)
    {
        var batch = _codec.Read(data);
        AcquireWriter();
        try
        {
            // With a commit log the file is only a copy, so it needs no sync.
            if (_receiver.Apply(batch, sync: _options.CommitLog is null))
            {
                NotifyWatchers();
                _sender?.Signal();
            }

            return _receiver.Cursor;
        }
        finally
        {
            ReleaseWriter();
        }
    }

    /// <summary>Sends changed pages to the callback, on the thread pool and outside all locks. Replaces an earlier callback.</summary>
    public void SetReplicationCallback(
        Func<ReplicationBatch, CancellationToken, Task<ReplicationResult>> callback, ReplicationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(callback);
        ObjectDisposedException.ThrowIf(_isDisposed != 0, this);
        Interlocked.Exchange(ref _sender, new CallbackSender(_source, callback, options ?? new()))?.Dispose();
    }

    /// <summary>The same for a callback that blocks. Null stops replication.</summary>
    [System.Runtime.CompilerServices.OverloadResolutionPriority(1)] // for a literal null
    public void SetReplicationCallback(Func<ReplicationBatch, ReplicationResult>? callback, ReplicationOptions? options = null)
    {
        if (callback is null) Interlocked.Exchange(ref _sender, null)?.Dispose();
        else SetReplicationCallback((batch, _) => Task.FromResult(callback(batch)), options);
    }

    /// <summary>Syncs all commits to the disk. Then makes one attempt to replicate them, and returns its result.</summary>
    public ReplicationResult Flush() => SyncAndSendAsync().GetAwaiter().GetResult();

    /// <inheritdoc cref="Flush"/>
    public Task<ReplicationResult> FlushAsync(CancellationToken cancellation = default) =>
        Task.Run(SyncAndSendAsync, cancellation).WaitAsync(cancellation);

    /// <summary>Makes a replica writable. It begins a new generation, and rejects new batches of its former primary.</summary>
    public void Promote()
    {
        using var transaction = Begin(promote: true);
        transaction.Commit(evenIfEmpty: _pager.State.IsReplica);
    }

    /// <summary>Promotes a replica and ends its expiries in one transaction, so that it shows and keeps all its documents.</summary>
    internal void PromoteWithoutExpiry()
    {
        using var transaction = Begin(promote: true);
        foreach (var index in transaction.Writer.Catalog.Indexes.Where(index => index.ExpirySeconds is not null))
            transaction.SetExpiry(index.Name, after: null);
        transaction.Commit(evenIfEmpty: true);
    }

    /// <summary>The batches that bring an empty replica to one committed state.</summary>
    internal IEnumerable<ReplicationBatch> ReadWholeBucket()
    {
        using var snapshot = _source.ReadAll(default, BatchBytes, null, out var batches);
        foreach (var batch in batches) yield return batch;
    }

    private Task<ReplicationResult> SyncAndSendAsync()
    {
        Volatile.Write(ref _writesSinceSync, 0);
        _pager.Sync();
        return _sender?.FlushAsync() ?? Task.FromResult(ReplicationResult.Ok);
    }
}
