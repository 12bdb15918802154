using Cluster.Persistence.Log;
using Cluster.Platform.Threading;
using Cluster.Storage;

namespace Cluster.Persistence;

/// <summary>
/// A log that may still be opening. Early operations are queued and run in order. If the log cannot be opened, all operations fail with an
/// error that names the file, and the next query tries again. Any thread; never blocks.
/// Invariant: the queue is bounded in operations and bytes. Excess writes are rejected immediately and are definitely not stored.
/// </summary>
internal sealed class PluginLog
{
    /// <summary>The limit on operations queued while the log opens. A close is always accepted.</summary>
    public const int EarlyMax = 10_000;

    /// <summary>The limit on the bytes of queued writes.</summary>
    public const long EarlyBytesMax = 64L << 20;

    private readonly Lock _gate = new();
    private readonly Func<OpenLog> _opening;
    private readonly BlockingWorkers _readers;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Queue<(Action Action, long Bytes)>? _early = new();
    private long _earlyBytes;
    private volatile OpenLog? _open;
    private volatile Exception? _failure;
    private bool _isClosing;

    public PluginLog(int kind, Func<OpenLog> open, BlockingWorkers readers)
    {
        Kind = kind;
        _opening = open;
        _readers = readers;
        BeginOpening();
    }

    public int Kind { get; }

    /// <summary>Appends each batch atomically; see <see cref="PersistenceLog.Write"/>.</summary>
    public Task Write(IReadOnlyList<EntryBatch> batches)
    {
        long bytes = 0;
        foreach (EntryBatch batch in batches) bytes += EntryFormat.WriteLength(batch);
        return Do(log => log.Write(batches), bytes);
    }

    public Task DeleteTo(string persistenceId, long sequenceNr) => Do(log => log.DeleteTo(persistenceId, sequenceNr));

    public Task Remove(string persistenceId, Func<long, long, bool> matches) => Do(log => log.Remove(persistenceId, matches));

    /// <summary>Waits until all earlier operations are synced, then looks into the index. The query must not read entries.</summary>
    public async Task<T> Query<T>(Func<PersistenceLog, T> query)
    {
        ReopenIfFailed();
        await Do(static log => log.Synced()).ConfigureAwait(false);
        return query(_open!.Log);
    }

    /// <summary>Reads entries that a <see cref="Query"/> has found, on a blocking worker.</summary>
    public async Task<T> Read<T>(Func<PersistenceLog, T> read)
    {
        TaskCompletionSource<T> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool accepted = _readers.TryRun(new BlockingAction(() =>
        {
            try
            {
                answer.SetResult(read(_open!.Log));
            }
            catch (Exception error)
            {
                answer.SetException(error);
            }
        }));
        if (!accepted) throw new StorageFailedException(StorageFailure.Overloaded, "read",
            "the persistence log: too many reads are queued");
        return await answer.Task.ConfigureAwait(false);
    }

    /// <summary>Closes the log after all earlier operations have been submitted.</summary>
    public Task Close()
    {
        lock (_gate) _isClosing = true;
        _ = TryRun(() => _ = Finish(), 0, always: true);
        return _closed.Task;
    }

    private async Task Finish()
    {
        OpenLog? open = _open;
        _failure ??= new StorageFailedException(StorageFailure.Closed, "use", "the persistence log");
        if (open is not null)
        {
            await open.Log.Close().ConfigureAwait(false);
            open.FolderLock.Dispose();
        }

        _closed.TrySetResult();
    }

    /// <param name="writeBytes">The size of a write; -1 for other operations.</param>
    private Task Do(Func<PersistenceLog, Task> operation, long writeBytes = -1)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (TryRun(() => _ = Pass(operation, done), Math.Max(0, writeBytes), always: false)) return done.Task;
        const string Reason = "The persistence log is still opening, and its queue is full.";
        return Task.FromException(writeBytes >= 0
            ? new WriteRefusedException(Reason)
            : new StorageFailedException(StorageFailure.Overloaded, "use", "the persistence log", 0, new WriteRefusedException(Reason)));
    }

    private async Task Pass(Func<PersistenceLog, Task> operation, TaskCompletionSource done)
    {
        try
        {
            if (_failure is { } failure) throw failure;
            await operation(_open!.Log).ConfigureAwait(false);
            done.SetResult();
        }
        catch (Exception error)
        {
            done.SetException(error);
        }
    }

    /// <summary>Runs the action now, or once the log is open. Returns false if the queue is full.</summary>
    private bool TryRun(Action action, long bytes, bool always)
    {
        lock (_gate)
        {
            if (_early is not null)
            {
                if (!always && (_early.Count >= EarlyMax || _earlyBytes + bytes > EarlyBytesMax)) return false;
                _early.Enqueue((action, bytes));
                _earlyBytes += bytes;
                return true;
            }
        }

        action();
        return true;
    }

    private void BeginOpening() => new Thread(Open) { IsBackground = true, Name = "persistence-opening" }.Start();

    /// <summary>Only for queries. An actor recovers before it writes, so no write can pass one that has failed.</summary>
    private void ReopenIfFailed()
    {
        lock (_gate)
        {
            if (_open is not null || _early is not null || _isClosing) return;
            _early = new();
        }

        BeginOpening();
    }

    private void Open()
    {
        try
        {
            _open = _opening();
            _failure = null;
        }
        catch (Exception error)
        {
            _failure = error;
        }

        while (true)
        {
            Action next;
            lock (_gate)
            {
                if (!_early!.TryDequeue(out var waiting))
                {
                    _early = null;
                    return;
                }

                next = waiting.Action;
                _earlyBytes -= waiting.Bytes;
            }

            next();
        }
    }
}
