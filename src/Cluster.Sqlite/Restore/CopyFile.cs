using System.Buffers.Binary;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Sqlite.Capture;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Restore;

/// <summary>
/// The database file of a copy, for changes that bypass SQLite. They need a moment without readers, and leave the file in WAL mode.
///
/// Invariants:
/// I1. A WAL is dropped only for a change that has every page.
/// I2. Pages change only under SQLite's exclusive lock, and together with the change counter, which makes readers drop their caches.
/// I3. The magic is invalid while pages change. If the process dies then, readers get an error until the file is applied again.
/// I4. The RESERVED lock is held throughout, which keeps other followers out.
/// I5. The descriptor is closed only while no connection has the file. Closing it releases all POSIX locks of this process on that.
/// </summary>
internal sealed class CopyFile : IDisposable
{
    public const int JournalModeAt = 18;

    private const int PageSizeAt = 16;
    private const int ChangeCounterAt = 24;
    private const int HeadBytes = 28;

    // SQLite's lock bytes.
    private const int PendingAt = (int)LtxFormat.LockOffset, ReservedAt = PendingAt + 1, SharedAt = PendingAt + 2, SharedBytes = 510;

    private readonly RangeLock _pending, _reserved, _shared;
    private readonly SafeFileHandle _handle;
    private readonly IDataFile _file;

    public CopyFile(string path)
    {
        _handle = CurrentPlatform.Files.OpenHandle(path, FileMode.OpenOrCreate);
        _file = CurrentPlatform.Files.Wrap(_handle, path);
        _pending = new RangeLock(_handle, path, PendingAt, 1);
        _reserved = new RangeLock(_handle, path, ReservedAt, 1);
        _shared = new RangeLock(_handle, path, SharedAt, SharedBytes);
        if (_reserved.TryTake())
            return;
        _ = CloseAsync();
        throw new SqliteRestoreException(SqliteRestoreProblem.OutputExists, $"another process already follows or writes {path}");
    }

    public static ReadOnlySpan<byte> WalMode => [2, 2];

    public bool IsInWalMode
    {
        get
        {
            Span<byte> head = stackalloc byte[JournalModeAt + 2];
            _file.Read(0, head);
            return head.StartsWith("SQLite format 3\0"u8) && head.EndsWith(WalMode);
        }
    }

    public int PageSize
    {
        get
        {
            Span<byte> size = stackalloc byte[2];
            _file.Read(PageSizeAt, size);
            return size is [0, 1] ? 65536 : BinaryPrimitives.ReadUInt16BigEndian(size);
        }
    }

    private string WalPath => _file.Path + "-wal";

    public static void UseWalMode(IDataFile database)
    {
        if (database.Length > 0)
            database.Write(JournalModeAt, WalMode);
    }

    public bool Has(uint number, ReadOnlySpan<byte> page)
    {
        Span<byte> stored = stackalloc byte[page.Length];
        return _file.Read((number - 1L) * page.Length, stored) == page.Length && stored.SequenceEqual(page);
    }

    /// <summary>All pages but the lock page. None if the file has no valid header or ends within a page.</summary>
    public void ReadPages(Action<uint, ReadOnlySpan<byte>> visit, CancellationToken cancellation)
    {
        var size = PageSize;
        if (!IsInWalMode || size < 512 || _file.Length % size != 0)
            return;
        var page = new byte[size];
        for (uint number = 1; _file.Read((number - 1L) * size, page) == size; number++)
        {
            cancellation.ThrowIfCancellationRequested();
            if (number != LtxFormat.LockPage(size))
                visit(number, page);
        }
    }

    /// <summary>Blocks until current read transactions have ended and the change is durable.</summary>
    public void Overwrite(LtxDecoder decoder, bool hasEveryPage, PageChecksums? checksums, CancellationToken cancellation)
    {
        try
        {
            // PENDING comes first. It keeps new readers out while the current ones finish.
            while (!_pending.TryTake() || !_shared.TryTake())
            {
                // In WAL mode a connection holds its lock until it closes.
                if (File.Exists(WalPath))
                    throw new IOException($"{_file.Path} is damaged or gets another page size; close its connections for a moment");
                cancellation.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(2));
                cancellation.ThrowIfCancellationRequested();
            }

            if (!hasEveryPage && new FileInfo(WalPath) is { Exists: true, Length: > 0 }) // I1
                throw new IOException($"{_file.Path} is damaged; delete it to restore it again");
            WritePages(decoder, checksums);
            if (checksums is null)
                CreateSideFiles();
        }
        finally
        {
            _shared.Release();
            _pending.Release();
        }

        _file.Sync();
    }

    public void Dispose()
    {
        // A child process shares the descriptor between fork and exec, and would keep the lock for that long.
        _reserved.Release();
        _ = CloseAsync();
    }

    private async Task CloseAsync()
    {
        using (_file)
        {
            while (!OperatingSystem.IsWindows() && !_shared.TryTake()) // I5
                await Task.Delay(TimeSpan.FromSeconds(1)).ConfigureAwait(false);
            _shared.Release();
        }
    }

    private void WritePages(LtxDecoder decoder, PageChecksums? checksums)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        _file.Read(0, head);
        var counter = BinaryPrimitives.ReadUInt32BigEndian(head[ChangeCounterAt..]) + 1;
        WriteHead(head, counter, valid: false);
        File.Delete(WalPath);
        File.Delete(_file.Path + "-shm");
        while (decoder.MoveNext())
        {
            checksums?.Set(decoder.PageNumber, decoder.Page);
            var deferred = decoder.PageNumber == 1 ? HeadBytes : 0;
            decoder.Page[..deferred].CopyTo(head);
            _file.Write(((decoder.PageNumber - 1L) * decoder.Page.Length) + deferred, decoder.Page[deferred..]);
        }

        checksums?.Commit(decoder.Header.Commit);
        _file.Truncate((long)decoder.Header.Commit * decoder.Header.PageSize);
        if (decoder.Header.Commit > 0)
            WriteHead(head, counter + 1, valid: true);
    }

    /// <summary>Otherwise a waiting reader of another user might create them, and this process could not write to them.</summary>
    private void CreateSideFiles()
    {
        foreach (var path in (string[])[WalPath, _file.Path + "-shm"])
        {
            using var created = CurrentPlatform.Files.OpenHandle(path, FileMode.OpenOrCreate);
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(created, File.GetUnixFileMode(_handle));
        }
    }

    private void WriteHead(Span<byte> head, uint counter, bool valid)
    {
        head[0] = valid ? (byte)'S' : (byte)0;
        WalMode.CopyTo(head[JournalModeAt..]);
        BinaryPrimitives.WriteUInt32BigEndian(head[ChangeCounterAt..], counter);
        _file.Write(0, head);
    }
}
