using Cluster.Actors.Shards.Core;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// Reads the values and scans of a batch that memory cannot answer, and comes back to the shard as a message. The worker never touches
/// the batch itself. The shard calls either <see cref="Finish"/> or <see cref="Abandon"/>.
/// </summary>
internal sealed class BatchRead(ShardStore store, CommandBatch batch, ColdValue[] values, ReplyDependency dependency, Term term,
    IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    private readonly CommandBatch _standIn = batch.LendReplies();
    private Func<bool>? _scansMustEnd;
    private int _settled;

    public CommandBatch Batch => batch;

    public ReplyDependency Dependency => dependency;

    /// <summary>The term in which the batch was evaluated; none for a READONLY batch.</summary>
    public Term Term => term;

    public Exception? Failure { get; private set; }

    private bool IsAbandoned => Volatile.Read(ref _settled) != 0;

    /// <summary>False if too much waits already. The commands that need the disk are rejected then, and the read is over.</summary>
    /// <param name="scansEndAt">Scans end then with the keys that they have, in monotonic µs.</param>
    public bool TryStart(IBlockingWorkers workers, MonotonicClock clock, long scansEndAt)
    {
        bool scans = Array.Exists(values, static value => value.Page is not null);
        if (scans) _scansMustEnd = EndOfScans(clock, scansEndAt);
        if (scans ? workers.TryRunScan(this) : workers.TryRun(this)) return true;
        ColdValue.Release(values);
        Refuse(scans ? ShardErrors.ScansBusy : ShardErrors.ReadersBusy);
        Finish();
        return false;
    }

    public void Run()
    {
        try
        {
            long steps = ScanReader.BatchStepsMax;
            foreach (var value in values)
            {
                if (IsAbandoned) break;
                if (value.Page is not null) ScanReader.Answer(store, _standIn, value, ref steps, _scansMustEnd!);
                else if (!CommittedReader.CopyFromDisk(store, _standIn, value)) throw new ValueGoneException();
            }
        }
        catch (Exception e)
            when (e is StorageException or IOException or ObjectDisposedException or InvalidOperationException or OutOfMemoryException)
        {
            Failure = e;
        }

        ColdValue.Release(values);
        // The worker and an abandoning shard race here. The later one releases the stand-in.
        if (Interlocked.Exchange(ref _settled, 1) == 0) mailbox.Post(this);
        else _standIn.Release();
    }

    /// <summary>Gives the batch its replies. After a failure the commands that needed the disk have an error.</summary>
    public void Finish()
    {
        if (Failure is not null) Refuse(Failure is OutOfMemoryException ? ShardErrors.ReadersBusy : ShardErrors.Failed);
        batch.ReclaimReplies(_standIn);
    }

    /// <summary>The batch continues without any reply. The worker stops at the next value or key.</summary>
    public void Abandon()
    {
        if (Interlocked.Exchange(ref _settled, 1) != 0) _standIn.Release();
    }

    private Func<bool> EndOfScans(MonotonicClock clock, long at) => () => IsAbandoned || clock.Now >= at;

    private void Refuse(ReadOnlySpan<byte> error)
    {
        foreach (var value in values) _standIn.SetError(value.Command, error);
    }
}
