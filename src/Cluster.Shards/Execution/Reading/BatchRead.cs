using Cluster.Platform.Threading;
using Cluster.Shards.Batches;
using Cluster.Shards.Clocks;
using Cluster.Storage.Errors;
using Cluster.Storage.Integrity;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>
/// Reads the values and scans of a batch that memory cannot answer, and comes back to the shard as a message. The worker never touches
/// the batch itself. The shard calls either <see cref="Finish"/> or <see cref="Abandon"/>.
/// </summary>
internal sealed class BatchRead(ShardStore store, CommandBatch batch, ColdValue[] values, ReplyDependency dependency, Term term,
    IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    /// <summary>A value gets its error after this many steps of a repair have not brought it back.</summary>
    private const int WaitsMax = 4;

    private readonly CommandBatch _standIn = BatchReplies.Lend(batch);
    private Func<bool>? _scansMustEnd;
    private int _settled;
    private long _steps = ScanReader.BatchStepsMax;
    private int _next;
    private DamagedRange? _awaited;
    private int _waits;

    public CommandBatch Batch => batch;

    public ReplyDependency Dependency => dependency;

    /// <summary>The term in which the batch was evaluated; none for a READONLY batch.</summary>
    public Term Term => term;

    public Exception? Failure { get; private set; }

    /// <summary>Set if the read has stopped at damage. It goes on with the next <see cref="TryStart"/>.</summary>
    public DamageNotice? Damage { get; private set; }

    private bool IsAbandoned => Volatile.Read(ref _settled) != 0;

    /// <summary>False if too much waits already. The commands that need the disk are rejected then, and the read is over.</summary>
    /// <param name="scansEndAt">Scans end then with the keys that they have, in monotonic µs.</param>
    public bool TryStart(IBlockingWorkers workers, MonotonicClock clock, long scansEndAt)
    {
        (Damage, _settled) = (null, 0);
        bool scans = Array.Exists(values, static value => value.Page is not null);
        if (scans) _scansMustEnd = EndOfScans(clock, scansEndAt);
        if (scans ? workers.TryRunScan(this) : workers.TryRun(this)) return true;
        Refuse(scans ? ShardErrors.ScansBusy : ShardErrors.ReadersBusy);
        Finish();
        return false;
    }

    public void Run()
    {
        try
        {
            while (_next < values.Length && !IsAbandoned && TryAnswer(values[_next])) _next++;
        }
        catch (Exception e)
            when (e is StorageException or IOException or ObjectDisposedException or InvalidOperationException or OutOfMemoryException)
        {
            Failure = e;
        }

        if (Damage is null) ColdValue.Release(values);
        // The worker and an abandoning shard race here. The later one releases the stand-in.
        if (Interlocked.Exchange(ref _settled, 1) == 0) mailbox.Post(this);
        else Release();
    }

    /// <summary>Gives the batch its replies. After a failure the commands that needed the disk have an error.</summary>
    public void Finish()
    {
        if (Failure is not null) Refuse(Failure is OutOfMemoryException ? ShardErrors.ReadersBusy : ShardErrors.Failed);
        else if (Damage is not null) Refuse(ShardErrors.ReadersBusy);
        ColdValue.Release(values);
        batch.Replies.Reclaim(_standIn);
    }

    /// <summary>The batch continues without any reply. The worker stops at the next value or key.</summary>
    public void Abandon()
    {
        if (Interlocked.Exchange(ref _settled, 1) != 0) Release();
    }

    /// <summary>Returns false if the value has to wait for a repair.</summary>
    private bool TryAnswer(in ColdValue value)
    {
        try
        {
            if (value.Page is not null) ScanReader.Answer(store, _standIn, value, ref _steps, _scansMustEnd!);
            else if (!CommittedReader.CopyFromDisk(store, _standIn, value)) throw new ValueGoneException();
        }
        catch (StorageException e) when (e.Notice is { } damage)
        {
            if (_standIn.Replies.IsAnswered(value.Command)) _standIn.Replies.TakeBackBulk(value.Command);
            if (damage.Range != _awaited) (_awaited, _waits) = (damage.Range, 0);
            if (damage.Range is not null && _waits++ < WaitsMax) Damage = damage;
            else _standIn.Replies.SetError(value.Command, ShardErrors.Damaged);
        }

        return Damage is null;
    }

    private void Release()
    {
        ColdValue.Release(values);
        _standIn.Release();
    }

    private Func<bool> EndOfScans(MonotonicClock clock, long at) => () => IsAbandoned || clock.Now >= at;

    private void Refuse(ReadOnlySpan<byte> error)
    {
        foreach (var value in values) _standIn.Replies.SetError(value.Command, error);
    }
}
