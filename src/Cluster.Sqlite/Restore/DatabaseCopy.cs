using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Storage.Files;
using Cluster.Storage.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite;

/// <summary>
/// A database file that SQLite connections read while LTX files are applied to it.
/// Close this process's connections before disposing it, because closing any descriptor of a file releases their POSIX locks.
///
/// Invariants:
/// I1. A file is verified before the first of its pages is written.
/// I2. Pages change only under SQLite's exclusive lock, and together with the change counter, which makes readers drop their caches.
/// I3. The magic is invalid while pages change. If the process dies then, readers get an error until the file is applied again.
/// I4. The RESERVED lock is held throughout, which keeps writers and other followers out.
/// </summary>
internal sealed partial class DatabaseCopy : IDisposable
{
    private const int PageSizeAt = 16;
    private const int JournalModeAt = 18;
    private const int ChangeCounterAt = 24;
    private const int HeadBytes = 28;

    // SQLite's lock bytes, counted from LtxFormat.LockOffset.
    private const int Pending = 0;
    private const int Reserved = 1;
    private const int Shared = 2;
    private const int SharedBytes = 510;

    /// <summary>F_OFD_SETLK. Unlike a POSIX lock, it also excludes SQLite connections of the same process.</summary>
    private const int SetLock = 37;
    private const short WriteLock = 1;
    private const short NoLock = 2;

    private readonly SafeFileHandle _handle;
    private readonly PosixDataFile _file;

    public DatabaseCopy(string path)
    {
        _handle = PosixFileLayer.OpenHandle(path, Libc.O_RDWR | Libc.O_CREAT);
        _file = new PosixDataFile(_handle, path);
        if (TryLock(WriteLock, Reserved))
            return;
        _file.Dispose();
        throw new SqliteRestoreException(SqliteRestoreProblem.OutputExists, $"another process already follows or writes {path}");
    }

    /// <summary>In WAL mode a connection holds its lock until it closes, and ignores the change counter.</summary>
    public static void UseRollbackJournal(IDataFile database)
    {
        if (database.Length > 0)
            database.Write(JournalModeAt, [1, 1]);
    }

    /// <summary>Blocks until current read transactions have ended and the change is durable.</summary>
    public void Apply(Stream seekableLtx, CancellationToken cancellation = default)
    {
        var start = seekableLtx.Position;
        Verify(seekableLtx, cancellation);
        seekableLtx.Position = start;
        using var decoder = new LtxDecoder(seekableLtx);
        try
        {
            // PENDING comes first. It keeps new readers out while the current ones finish.
            while (!TryLock(WriteLock, Pending) || !TryLock(WriteLock, Shared, SharedBytes))
            {
                RejectWalMode();
                cancellation.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(2));
                cancellation.ThrowIfCancellationRequested();
            }

            RejectWalMode();
            WritePages(decoder);
        }
        finally
        {
            TryLock(NoLock, Shared, SharedBytes);
            TryLock(NoLock, Pending);
        }

        _file.Sync();
    }

    public void Dispose()
    {
        // A child process shares the descriptor between fork and exec, and would keep the lock for that long.
        if (!_handle.IsClosed)
            TryLock(NoLock, Reserved);
        _file.Dispose();
    }

    private void Verify(Stream ltx, CancellationToken cancellation)
    {
        using var decoder = new LtxDecoder(ltx);
        if (decoder.ReadToEnd(cancellation) == decoder.Header.FullPageCount)
            return;
        Span<byte> field = stackalloc byte[2];
        _file.Read(PageSizeAt, field);
        var pageSize = field is [0, 1] ? 65536 : BinaryPrimitives.ReadUInt16BigEndian(field);
        if (pageSize != decoder.Header.PageSize)
            throw new LtxException(LtxProblem.PageSize, $"{_file.Path} has pages of {pageSize} bytes, not {decoder.Header.PageSize}");
    }

    private void RejectWalMode()
    {
        if (File.Exists(_file.Path + "-wal"))
            throw new IOException($"{_file.Path} has been opened in WAL mode; a copy that follows must be opened read-only");
    }

    private void WritePages(LtxDecoder decoder)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        _file.Read(0, head);
        var counter = BinaryPrimitives.ReadUInt32BigEndian(head[ChangeCounterAt..]) + 1;
        WriteHead(head, counter, valid: false);
        while (decoder.MoveNext())
        {
            var deferred = decoder.PageNumber == 1 ? HeadBytes : 0;
            decoder.Page[..deferred].CopyTo(head);
            _file.Write(((decoder.PageNumber - 1L) * decoder.Page.Length) + deferred, decoder.Page[deferred..]);
        }

        _file.Truncate((long)decoder.Header.Commit * decoder.Header.PageSize);
        if (decoder.Header.Commit > 0)
            WriteHead(head, counter + 1, valid: true);
    }

    private void WriteHead(Span<byte> head, uint counter, bool valid)
    {
        head[0] = valid ? (byte)'S' : (byte)0;
        head.Slice(JournalModeAt, 2).Fill(1);
        BinaryPrimitives.WriteUInt32BigEndian(head[ChangeCounterAt..], counter);
        _file.Write(0, head);
    }

    private bool TryLock(short type, int offset, int length = 1)
    {
        if (Control(_handle, SetLock, new RangeLock(type, 0, LtxFormat.LockOffset + offset, length, 0)) == 0)
            return true;
        return Marshal.GetLastPInvokeError() is Libc.EAGAIN or Libc.EACCES ? false : throw Libc.LastError("lock", _file.Path);
    }

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command, in RangeLock range);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct RangeLock(short Type, short Whence, long Start, long Length, int ProcessId);
}
