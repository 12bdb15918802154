using Cluster.Platform;
using Cluster.Sqlite.Capture;
using Cluster.Storage.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// A database's meta folder: its position, its page checksums, and the level-0 files that wait for upload. One process holds it.
///
/// Invariants:
/// I1. A file is complete before the position includes it, and is deleted after the position records its upload.
///     A crash between two steps leaves a file outside the position's range, which the next start deletes.
/// I2. Files are not synced, because writers may be waiting. They are verified before upload, and a damaged one leads to a rebase.
/// I3. A rebase is synced before transaction ids are reused, so an old position never describes new files.
/// I4. The position is synced before each upload, so it recognizes the replica's newest file also after a power failure.
/// </summary>
internal sealed class StagingFolder : IDisposable
{
    private readonly ISystemFiles _files = CurrentPlatform.Files;
    private readonly Lock _saving = new();
    private readonly string _folder;
    private readonly string _pending;
    private readonly SafeFileHandle _file;
    private volatile LocalPosition? _position;
    private volatile PageChecksums? _checksums;
    private volatile TaskCompletionSource _moved = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <exception cref="IOException">Another replicator holds the folder.</exception>
    /// <param name="mayWait">A folder that is in use is no error. Call <see cref="TryHold"/> before anything else.</param>
    public StagingFolder(string folder, bool mayWait = false)
    {
        (_folder, _pending) = (folder, Path.Join(folder, "pending"));

        // The parent is usually the application's folder, so it gets the default mode.
        Directory.GetParent(folder)?.Create();
        _files.CreateFolder(_pending);
        _file = CurrentPlatform.Files.OpenHandle(PositionPath(folder), FileMode.OpenOrCreate);
        try
        {
            if (!TryHold() && !mayWait) throw InUse();
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    /// <summary>Null until the first rebase.</summary>
    public LocalPosition? Position => _position;

    /// <summary>Completes when the position is saved next.</summary>
    public Task Moved => _moved.Task;

    public bool IsHeld => _checksums is not null;

    /// <summary>The folder is from release 0.2.0. Known once it is held.</summary>
    public bool PredatesChecksums { get; private set; }

    public PageChecksums Checksums => _checksums ?? throw InUse();

    /// <summary>Reads the position of a folder that another process may hold.</summary>
    public static LocalPosition? Peek(string folder)
    {
        if (!CurrentPlatform.Files.FileExists(PositionPath(folder))) return null;
        using var file = CurrentPlatform.Files.OpenHandle(PositionPath(folder), FileMode.Open, FileAccess.Read);
        return Read(file);
    }

    /// <summary>False while another replicator holds the folder.</summary>
    public bool TryHold()
    {
        lock (_saving)
        {
            if (IsHeld) return true;
            if (!_files.TryLock(_file, _folder)) return false;
            _position = Read(_file);
            DeleteStaleFiles();
            string checksums = Path.Join(_folder, "checksums-v1"), mark = Path.Join(_folder, "no-deferred-captures");

            // Only release 0.2.0 leaves a position without checksums. The mark must be durable before they exist.
            if (RandomAccess.GetLength(_file) > 0 && !_files.FileExists(checksums))
            {
                _files.OpenHandle(mark, FileMode.OpenOrCreate).Dispose();
                _files.SyncFolder(_folder);
            }

            PredatesChecksums = _files.FileExists(mark);
            _checksums = PageChecksums.Open(checksums);
            return true;
        }
    }

    public IOException InUse() => new($"{_folder} is in use: this database is already being replicated");

    public string PathOf(TxId txId) => Path.Join(_pending, LtxFormat.FileName(txId, txId));

    /// <summary>Stores the change as the next transaction. False for a full copy that equals the previous transaction.</summary>
    /// <param name="bornAt">Of the database file.</param>
    public bool Add(DatabaseChange change, long bornAt, DateTimeOffset time, CancellationToken cancellation)
    {
        var last = _position!;
        var txId = last.TxId.Next;
        bool isAdded = false;
        _files.CreateFolder(_pending);
        try
        {
            using (var handle = CurrentPlatform.Files.OpenHandle(PathOf(txId), FileMode.Create))
            using (var file = new FileStream(handle, FileAccess.Write, bufferSize: 0))
                change.WriteLtx(file, txId.Value, txId.Value, time, _pending, (_, _) => cancellation.ThrowIfCancellationRequested());

            ulong digest = Checksums.Digest;
            bool isNew = change.FullCopyReason is null || digest != last.Digest;
            Update(now => now with { TxId = isNew ? txId : last.TxId, Wal = change.Position, Digest = digest, BornAt = bornAt });
            return isAdded = isNew;
        }
        finally
        {
            if (!isAdded) File.Delete(PathOf(txId));
        }
    }

    /// <summary>Null if the pending file is missing or damaged (I2).</summary>
    public (LtxHeader Header, bool HasAllPages)? Verify(TxId txId)
    {
        try
        {
            using var file = File.OpenRead(PathOf(txId));
            using var decoder = new LtxDecoder(file);
            var (header, pages) = (decoder.Header, decoder.ReadToEnd());
            return header.MinTxId == txId && header.MaxTxId == txId ? (header, pages == header.FullPageCount) : null;
        }
        catch (Exception e) when (e is LtxException or FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    /// <summary>I4.</summary>
    public void MarkUploading(long millis)
    {
        Update(now => now with { UploadingMillis = millis });
        Sync();
    }

    public void MarkReplicated(TxId txId, long millis)
    {
        var first = _position!.ReplicatedTxId.Next;
        Update(now => now with { ReplicatedTxId = txId, ReplicatedMillis = millis });
        for (var done = first; done <= txId; done = done.Next) File.Delete(PathOf(done));
    }

    public void Update(Func<LocalPosition, LocalPosition> change)
    {
        lock (_saving) Save(change(_position!));
    }

    public void Sync() => CurrentPlatform.Sync(_file, PositionPath(_folder));

    /// <summary>Drops the pending files. The next transaction follows the replica's newest, which the position names.</summary>
    public void Rebase(LocalPosition position)
    {
        lock (_saving)
        {
            var (txId, millis) = _position is { ReplicatedTxId.IsZero: false } last ? (last.ReplicatedTxId, last.ReplicatedMillis)
                : (_position?.FormerTxId ?? TxId.Zero, _position?.FormerMillis ?? 0);
            Save(position with { FormerTxId = txId, FormerMillis = millis });
        }

        Sync(); // I3
        DeleteStaleFiles();
        _files.SyncFolder(_folder);
    }

    public void Reset()
    {
        RandomAccess.SetLength(_file, 0);
        _position = null;
        DeleteStaleFiles();
    }

    public void Dispose()
    {
        _checksums?.Dispose();

        // A child process shares the descriptor between fork and exec. Closing alone would leave the lock with it.
        if (!_file.IsClosed) CurrentPlatform.Files.Unlock(_file);
        _file.Dispose();
    }

    private static string PositionPath(string folder) => Path.Join(folder, "position");

    private static LocalPosition? Read(SafeFileHandle file)
    {
        Span<byte> bytes = stackalloc byte[LocalPosition.ExtendedBytes];
        return LocalPosition.Read(bytes[..RandomAccess.Read(file, bytes, 0)]);
    }

    /// <summary>Overwrites in place, so that uploads can free space on a full disk.</summary>
    private void Save(LocalPosition position)
    {
        Span<byte> bytes = stackalloc byte[LocalPosition.ExtendedBytes];
        position.Write(bytes);
        RandomAccess.Write(_file, bytes, 0);
        _position = position;
        Interlocked.Exchange(ref _moved, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private void DeleteStaleFiles()
    {
        _files.CreateFolder(_pending);
        foreach (string path in Directory.EnumerateFiles(_pending))
        {
            if (!LtxFormat.TryParseFileName(Path.GetFileName(path), out _, out var txId)) continue;
            if (_position is null || txId <= _position.ReplicatedTxId || txId > _position.TxId) File.Delete(path);
        }
    }
}
