using System.Buffers;
using Cluster.Storage.Log;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// The store of a shard that is filled with records from an archive, as that of a replica is with those of its leader: what is appended is checked against the log's end, and all of it is
/// committed. Whatever a crash leaves opens again with a prefix of the records, and is gone on with from there. One user at a time, who may block.
/// </summary>
internal sealed class RestoringShard : ILogListener, IDisposable
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>Nobody reads behind the writer.</summary>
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

    /// <summary>The newest record, appended or gathered.</summary>
    public Lsn Last { get; private set; }

    /// <summary>Opens what is there, or creates an empty shard. Blocks.</summary>
    /// <param name="folder">Of the shard.</param>
    /// <param name="shard">-1 is the meta shard.</param>
    /// <param name="cluster">The new one.</param>
    /// <param name="environment">Of the process.</param>
    /// <param name="isLasting">The store stays open for long: garbage is collected, and hints are written for the next opening.</param>
    /// <param name="cancellation">Ends waiting for the disk.</param>
    public static RestoringShard Open(string folder, int shard, Guid cluster, StorageEnvironment environment, bool isLasting, CancellationToken cancellation)
    {
        var result = new RestoringShard(cancellation);
        try
        {
            result._store = ShardStore.Open(new ShardStoreOptions
            {
                Log = new ShardLogOptions { Folder = folder, Shard = shard, ClusterId = cluster, Environment = environment, Listener = result, BufferBytes = BufferBytes, OpeningCancelled = cancellation },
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

    /// <summary>Appends what was gathered. Waits while the disk does not keep pace.</summary>
    /// <exception cref="StorageFailedException">The disk is full or fails: what is there stays, and can be gone on with.</exception>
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

    /// <summary>Everything that was appended is committed: it was, where it comes from.</summary>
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
            throw cause as StorageException ?? new StorageFailedException(StorageFailure.Io, "close", $"shard {Store.Log.Shard}", inner: cause);
    }

    /// <summary>What was gathered is dropped, what was appended may become durable. When it returns nobody writes to the folder any more.</summary>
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

    /// <summary>Until the next attempt to append is worth it. Throws if it never will be.</summary>
    public void Wait(AppendRefusal refusal)
    {
        if (_failure is { } failure)
            throw failure as StorageException ?? new StorageFailedException(StorageFailure.Io, "write", $"shard {Store.Log.Shard}", inner: failure);
        if (refusal is not (AppendRefusal.LogFull or AppendRefusal.PendingFull))
            throw new StorageFailedException(refusal == AppendRefusal.DiskFull ? StorageFailure.NoSpace : StorageFailure.Io, "write", $"shard {Store.Log.Shard}");
        Store.RequestFlush();
        _news.Wait(_cancellation);
        _news.Reset();
    }
}
