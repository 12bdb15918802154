using Cluster.Commands.Collections;
using Cluster.Server.Sqlite.Rows;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Server.Sqlite;

/// <summary>Appends what is committed to a writer file to the page log. Blocks; one caller at a time.</summary>
internal sealed class ChangeShipper : IDisposable
{
    private const int CheckpointFrames = 1000;
    private const long TruncateWalBytes = 256L << 20;

    /// <summary>Every attempt to truncate blocks writers while a long reader is open.</summary>
    private const long TruncateRetryMillis = 30_000;
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromMilliseconds(100);

    private readonly string _path;
    private readonly PageLogWriter _log;
    private readonly DatabaseFolder _folder;
    private readonly DatabaseCapture _capture;

    /// <summary>A checkpoint captures under SQLite's write lock, which must not be held while a quorum is awaited.</summary>
    private readonly Queue<CapturedSync> _captured = [];
    private long _truncatesAfter;

    /// <param name="path">Equals the log's newest state, or is missing if the log is empty. No SQL has run on it yet.</param>
    /// <param name="checksums">Of that state.</param>
    /// <exception cref="InvalidDataException">The file does not match them.</exception>
    public ChangeShipper(string path, PageChecksums checksums, PageLogWriter log, DatabaseFolder folder)
    {
        (_path, _log, _folder) = (path, log, folder);
        if (log.Head.Position == 0) File.WriteAllBytes(path, []);
        _capture = DatabaseCapture.Open(path, BusyTimeout, checksums);
        _capture.KeepsWalOpen = true;
        if (log.Head.Position == 0) return;
        try
        {
            _capture.AssumeCaptured();
            _capture.Capture(change => throw new InvalidDataException($"{path}: {change.FullCopyReason}"));
        }
        catch
        {
            _capture.Abandon();
            throw;
        }
    }

    /// <summary>Called for every page that is encoded.</summary>
    public required Action OnProgress { get; init; }

    /// <summary>Starts a change of the log, and blocks until it has ended.</summary>
    public required Action<Func<Task>> AwaitQuorum { get; init; }

    /// <summary>Whether syncs have <see cref="EntrySteps"/>.</summary>
    public required Func<bool> KeepsSteps { get; init; }

    public required Func<CommitLists> Lists { get; init; }

    /// <summary>Whether a slot follows the database.</summary>
    public required Func<bool> HasSlot { get; init; }

    public Receipts Receipts { get; } = new();

    /// <summary>Another sync has nothing to do unless the file changes.</summary>
    public bool IsSettled => _captured.Count == 0 && _capture.WalFrames < CheckpointFrames && !_capture.IsAuditing;

    /// <summary>On return the log holds every transaction that was committed before the call.</summary>
    /// <exception cref="InvalidDataException">The file was changed outside SQLite, or a captured change was damaged.</exception>
    public void Sync()
    {
        if (_capture.IsReplaced) throw new InvalidDataException($"{_path} or its WAL was deleted or replaced");
        var finished = Receipts.Finished();
        _capture.Capture(Encode);
        while (_captured.TryPeek(out var next))
        {
            using var content = next.Spool.OpenRead();
            try
            {
                byte[] steps = new byte[next.StepsBytes];
                content.Position = next.Offset;
                content.ReadExactly(steps);
                byte[]? note = Receipts.WriteNote(next.Calls, _captured.Count == 1 ? finished : []);
                AwaitQuorum(() => _log.AppendAsync(next.Entry, content, note, EntrySteps.Read(steps), CancellationToken.None, next.List));
            }
            catch (LtxException e)
            {
                throw new InvalidDataException(e.Message, e);
            }

            _captured.Dequeue();
            if (next.IsLastOfSpool) next.Spool.Dispose();
        }

        Receipts.Forget(finished);
    }

    /// <inheritdoc cref="DatabaseCapture.CloseWal"/>
    public void CloseWal() => _capture.CloseWal();

    public void CheckpointIfDue()
    {
        if (_capture.WalFrames < CheckpointFrames) return;
        bool truncate = _capture.WalFileBytes > TruncateWalBytes && Environment.TickCount64 >= _truncatesAfter;
        if (!_capture.Checkpoint(truncate, Encode) && truncate) _truncatesAfter = Environment.TickCount64 + TruncateRetryMillis;
    }

    public void Dispose()
    {
        _capture.Abandon();
        while (_captured.TryDequeue(out var next))
            if (next.IsLastOfSpool) next.Spool.Dispose();
    }

    /// <summary>Queues all of the change or nothing, because a capture that has failed is repeated from its start.</summary>
    private void Encode(DatabaseChange change)
    {
        var calls = Receipts.Begun();
        long first = _log.Head.Position + _captured.Count + 1;
        // A file that has lost its continuity may have lost acknowledged transactions. It must not replace the log's state.
        if (first > 1 && change.FullCopyReason is { } reason) throw new InvalidDataException($"{_path}: {reason}");
        var spool = new Spool(_folder.Work, CancellationToken.None);
        List<CapturedSync> syncs = [];
        var lists = Lists();
        uint commits = lists.Captured;
        try
        {
            foreach (var piece in KeepsSteps() ? change.Divide(EntrySteps.BytesMax, EntrySteps.CountMax) : [change])
            {
                // The first sync of a database may have no commit.
                byte[]? list = piece.Commits != commits || HasSlot() ? lists.Join(commits, piece.Commits) : null;
                syncs.Add(Encode(piece, first + syncs.Count, spool, calls) with { List = list });
                commits = piece.Commits;
            }
        }
        catch
        {
            spool.Dispose();
            throw;
        }

        lists.Forget(commits);
        syncs[^1] = syncs[^1] with { IsLastOfSpool = true };
        syncs.ForEach(_captured.Enqueue);
    }

    private CapturedSync Encode(DatabaseChange change, long number, Spool spool, Guid[] calls)
    {
        long offset = spool.Bytes;
        byte[] steps = EntrySteps.Write(SyncSteps.Of(change));
        spool.Write(steps);
        var time = TimeProvider.System.GetUtcNow();
        change.WriteLtx(spool, (ulong)number, (ulong)number, time, _folder.Work, (_, _) => OnProgress());
        var entry = new PageLogEntry(0, number, number, spool.Bytes - offset - steps.Length, time);
        return new(entry, spool, offset, steps.Length, calls);
    }

    /// <param name="Spool">All syncs of one capture share it. Each has its steps there, and then its content.</param>
    private sealed record CapturedSync(PageLogEntry Entry, Spool Spool, long Offset, int StepsBytes, Guid[] Calls)
    {
        public bool IsLastOfSpool { get; init; }

        /// <summary>The changes of its rows, for feeds.</summary>
        public byte[]? List { get; init; }
    }
}
