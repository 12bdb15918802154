using System.Buffers;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Archive.Restore;

/// <summary>
/// A shard store that is filled from an archive, as a follower is from its leader. Each append is checked against the end of the log, and
/// all records are committed. After a crash it reopens with a prefix of the records and resumes. One caller at a time. Blocks.
/// </summary>
internal sealed class RestoringShard : ILogListener, IDisposable
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>Small, because nothing reads the records back.</summary>
    private const long BufferBytes = 1 << 20;

    private readonly ManualResetEventSlim _news = new();
    private readonly CancellationToken _cancellation;
    private ShardStore? _store;
    private byte[] _chunk = ArrayPool<byte>.Shared.Rent(ChunkBytes);
    private int _length;
    private volatile Exception? _failure;
    private volatile bool _hasWork;
    private bool _ended;

    private RestoringShard(CancellationToken cancellation) => _cancellation = cancellation;

    public ShardStore Store => _store!;

    /// <summary>The newest record, appended or buffered.</summary>
    public Lsn Last { get; private set; }

    /// <summary>Opens the shard, or creates an empty one. Blocks.</summary>
    /// <param name="shard">-1 is the meta shard.</param>
    /// <param name="cluster">The new cluster's id.</param>
    /// <param name="isLasting">Enables garbage collection and hints, for a store that stays open for a long time.</param>
    /// <param name="cancellation">Cancels waits for the disk.</param>
    public static RestoringShard Open(
        string folder, int shard, Guid cluster, StorageEnvironment environment, bool isLasting, CancellationToken cancellation)
    {
        var result = new RestoringShard(cancellation);
        try
        {
            result._store = ShardStore.Open(new ShardStoreOptions
            {
                Log = new ShardLogOptions
                {
                    Folder = folder,
                    Shard = shard,
                    ClusterId = cluster,
                    Environment = environment,
                    Listener = result,
                    BufferBytes = BufferBytes,
                    OpeningCancelled = cancellation
                },
                Hints = isLasting,
                Merge = new MergeOptions { Enabled = isLasting },
            });
            result._store.AdvanceCommit(result._store.LastLsn);
            result.Last = result._store.LastLsn;
            return result;
        }
        catch
        {
            result.Dispose();
            throw;
        }
    }

    public void Add(in RecordView record)
    {
        if (_length > 0 && _length + record.Length > ChunkBytes)
            Append();
        if (_chunk.Length < record.Length)
        {
            ArrayPool<byte>.Shared.Return(_chunk);
            _chunk = ArrayPool<byte>.Shared.Rent(record.Length);
        }

        record.Bytes.CopyTo(_chunk.AsSpan(_length));
        _length += record.Length;
        Last = record.Lsn;
    }

    /// <summary>Appends the buffered records. Waits while the disk cannot keep up.</summary>
    /// <exception cref="StorageFailedException">The disk is full or failing. The restore can resume from the existing records.</exception>
    public void Append()
    {
        if (_length == 0)
            return;
        while (true)
        {
            var result = Store.AppendEncoded(_chunk.AsSpan(0, _length), expectedDigest: null);
            if (result.Appended)
                break;
            Wait(result.Refusal);
        }

        _length = 0;
        Commit();
    }

    /// <summary>Commits all appended records, since they were committed in the source cluster.</summary>
    public void Commit()
    {
        Store.AdvanceCommit(Store.LastLsn);
        Store.RequestFlush();
        Last = Store.LastLsn;
        if (!_hasWork)
            return;
        _hasWork = false;
        while (Store.ReclaimMemory())
        {
        }
    }

    /// <summary>Waits until all records are durable.</summary>
    public void Flush()
    {
        Append();
        while (Store.FlushedLsn < Store.LastLsn)
            Wait(AppendRefusal.LogFull);
    }

    /// <summary>Makes all of it durable and closes the store.</summary>
    public void Close()
    {
        Append();
        if ((End() ?? _failure) is { } cause)
            throw cause as StorageException
                ?? new StorageFailedException(StorageFailure.Io, "close", $"shard {Store.Log.Shard}", inner: cause);
    }

    /// <summary>Drops buffered records; appended ones may become durable. Nothing writes to the folder after this returns.</summary>
    public void Dispose() => End();

    private Exception? End()
    {
        if (_ended)
            return null;
        _ended = true;
        ArrayPool<byte>.Shared.Return(_chunk);
        _chunk = [];
        if (_store is null)
            return null;
        using var closed = new ManualResetEventSlim();
        Exception? failure = null;
        _store.Close(error =>
        {
            failure = error;
            closed.Set();
        });
        closed.Wait(CancellationToken.None);
        _store.Dispose();
        return failure;
    }

    void ILogListener.Flushed(Lsn through) => _news.Set();

    void ILogListener.FlushFailed(Exception cause)
    {
        _failure = cause;
        _news.Set();
    }

    void ILogListener.FlushStalled(Exception cause)
    {
        _failure = cause;
        _news.Set();
    }

    void ILogListener.FlushResumed() => _failure = null;

    void ILogListener.WorkForOwner() => _hasWork = true;

    /// <summary>Waits until an append is worth retrying. Throws if the rejection is permanent.</summary>
    public void Wait(AppendRefusal refusal)
    {
        if (_failure is { } failure)
            throw failure as StorageException
                ?? new StorageFailedException(StorageFailure.Io, "write", $"shard {Store.Log.Shard}", inner: failure);
        if (refusal is not (AppendRefusal.LogFull or AppendRefusal.PendingFull))
            throw new StorageFailedException(
                refusal == AppendRefusal.DiskFull ? StorageFailure.NoSpace : StorageFailure.Io, "write", $"shard {Store.Log.Shard}");
        Store.RequestFlush();
        _news.Wait(_cancellation);
        _news.Reset();
    }
}
