using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Threads;
using Cluster.Sqlite;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Restore;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Server.Sqlite;

/// <summary>
/// Keeps a file at the newest state of the page log on this node. It trusts nothing on disk: it checks every page of a kept
/// file, and otherwise its first update overwrites every page. Blocks; one caller at a time.
/// </summary>
/// <param name="checksums">Of the standby file. Null for the replica file, which applications read.</param>
internal sealed class DatabaseFollower(DatabaseContext database, string path, PageChecksums? checksums = null) : IDisposable
{
    private const long SlowApplyMillis = 10_000;
    private const UnixFileMode Writable = UnixFileMode.UserWrite | UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
    private static readonly TimeSpan ReadPatience = TimeSpan.FromSeconds(10);

    /// <summary>Held while the file and its position change.</summary>
    private readonly Lock _updating = new();
    private DatabaseCopy? _copy;

    /// <summary>An update has failed, perhaps after its commit.</summary>
    private bool _isBetweenPositions;
    private long? _firstRevision;
    private long _clearedIn;
    private long _position;
    private long _opening;
    private long _applyingSince = long.MaxValue;

    /// <summary>Any thread.</summary>
    public long Position { get => Volatile.Read(ref _position); private set => Volatile.Write(ref _position, value); }

    /// <summary>Rises before a newly opened file gets a position. Read it after <see cref="Position"/>. Any thread.</summary>
    public long Opening => Volatile.Read(ref _opening);

    public long ClearedIn => _clearedIn;

    /// <summary>It has had all that was committed when it began. Any thread.</summary>
    public bool HasCaughtUp { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>An alarm while an update takes too long. Any thread.</summary>
    public string? Delay => Environment.TickCount64 - Volatile.Read(ref _applyingSince) > SlowApplyMillis
        ? $"an update of {path} is slow or waits for a reader's transaction to end"
        : null;

    /// <summary>The position is reset before the history changes, so it is read after that. Any thread.</summary>
    public bool Has(PageLogHead head) => head.Position > 0 && Volatile.Read(ref _clearedIn) == head.ClearedIn && Position >= head.Position;

    public void Follow(PageLogHead head, CancellationToken cancellation)
    {
        // After a restart the shard's local replica may be behind what the file has shown already.
        _firstRevision ??= database.Log.ReadHeadAsync(cancellation).Await().Revision;
        if (head.Revision < _firstRevision) return;
        if (_copy is { IsDetached: true }) Dispose();
        if (_copy is null || head.ClearedIn > _clearedIn)
        {
            Position = 0;
            Volatile.Write(ref _clearedIn, head.ClearedIn);
        }

        if (head.Position > Position) Update(head, cancellation);
        HasCaughtUp = true;
    }

    private void Update(PageLogHead head, CancellationToken cancellation)
    {
        if (_copy is null) database.Folder.Create();
        var store = new PageLogStore(database.Log.Local);
        var chain = ChainTo(head, store, cancellation);
        using var merged = new Spool(database.Folder.Work, cancellation);
        var open = store.OpenerOf(chain, cancellation);
        using (var inputs = new MergeInputs(file => BlockingCall.Finish(() => open(file)), database.Folder.Work, cancellation))
            inputs.Open([.. chain]).WriteTo(merged, database.Folder.Work, cancellation);
        using var changes = merged.OpenRead();
        lock (_updating)
        {
            _isBetweenPositions = true;
            Change(copy => copy.Apply(changes, cancellation));
            Position = (long)chain[^1].MaxTxId.Value;
            _isBetweenPositions = false;
        }
    }

    /// <summary>A connection with a read transaction, and the position that it sees, which is not before the head. Any thread.</summary>
    public (SqliteConnection Reader, long Position) BeginRead(PageLogHead head)
    {
        if (!_updating.TryEnter(ReadPatience)) throw new IOException($"an update of {path} is slow");
        SqliteConnection? reader = null;
        try
        {
            long position = Position;
            if (_isBetweenPositions || position < head.Position || !Has(head)) throw new IOException($"{path} is not current");
            reader = SqliteConnection.OpenWal(path, ReadPatience, runsQueries: true);
            reader.BeginRead();
            return (reader, position);
        }
        catch
        {
            reader?.Dispose();
            throw;
        }
        finally
        {
            _updating.Exit();
        }
    }

    /// <summary>Call before the first update. False if the file is not the one that was kept.</summary>
    /// <param name="alsoTo">Gets a copy of the file.</param>
    public bool TryAdopt(KeptCopies kept, Stream? alsoTo, CancellationToken cancellation)
    {
        if (!File.Exists(path)) return false;
        bool isKept = false;
        try
        {
            Change(copy => isKept = copy.HasDigest(kept.Digest, alsoTo, cancellation));
            if (isKept) (Position, _clearedIn) = (kept.Position, kept.ClearedIn);
            return isKept;
        }
        finally
        {
            if (!isKept) Dispose();
        }
    }

    /// <summary>Updates leave their pages in the WAL. Call this once they pause.</summary>
    public void Backfill()
    {
        if (_copy is not null) Change(static copy => copy.Backfill());
    }

    public void Dispose() => Interlocked.Exchange(ref _copy, null)?.Dispose();

    private static void ChangeMode(string file, Func<UnixFileMode, UnixFileMode> change)
    {
        if (OperatingSystem.IsWindows() || !File.Exists(file)) return;
        var mode = File.GetUnixFileMode(file);
        if (change(mode) != mode) File.SetUnixFileMode(file, change(mode));
    }

    private List<LtxFileInfo> ChainTo(PageLogHead head, PageLogStore store, CancellationToken cancellation)
    {
        var files = new List<LtxFileInfo>();
        for (int level = 0; level < PageLogHead.LevelCount; level++)
        {
            if (head.Levels[level].Last > Position)
                files.AddRange(BlockingCall.Run(() => store.ListAsync(level, Position, cancellation)));
            // An empty file starts from a snapshot. Any other takes the lowest levels that reach back to it.
            if (Position == 0 && level < LtxFileInfo.SnapshotLevel) continue;
            var chain = LtxChain.From(new TxId((ulong)Position), files);
            if (chain.Count > 0 && (long)chain[^1].MaxTxId.Value >= head.Position) return chain;
        }

        throw new IOException($"the page log has no files that lead from transaction {Position} to {head.Position}");
    }

    private void Change(Action<DatabaseCopy> change)
    {
        // DatabaseCopy would create it for this user alone, but the umask has to decide which applications may open it.
        if (_copy is null && !File.Exists(path)) File.WriteAllBytes(path, []);
        Volatile.Write(ref _applyingSince, Environment.TickCount64);
        try
        {
            // SQLite gives an empty -wal or -shm file the mode of the database.
            foreach (string file in Position == 0 ? (string[])[path, path + "-wal", path + "-shm"] : [])
                ChangeMode(file, mode => mode | UnixFileMode.UserWrite);
            if (_copy is null) Interlocked.Increment(ref _opening);
            change(_copy ??= new DatabaseCopy(path, checksums) { DefersBackfill = true });

            // No lock keeps writers out while the node is stopped.
            if (Position == 0 && checksums is null) ChangeMode(path, mode => mode & ~Writable);
        }
        catch (SqliteException e) when (e.IsDamage)
        {
            Dispose();
            throw;
        }
        finally
        {
            Volatile.Write(ref _applyingSince, long.MaxValue);
        }
    }
}
