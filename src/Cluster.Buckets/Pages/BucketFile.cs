using System.Runtime.InteropServices;
using Cluster.Buckets;
using Cluster.Storage.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Storage.Buckets;

/// <summary>The main file and its lock. Only a checkpoint writes it. A file without bytes is an empty bucket.</summary>
internal sealed class BucketFile : IDisposable
{
    public const ushort Version = 1;

    private const uint Magic = 0x544B4243; // "CBKT"
    private const int LockShared = 1;

    private readonly SafeFileHandle? _lock;

    public BucketFile(IFileLayer files, string path, bool readOnly)
    {
        if (files is not PosixFileLayer)
        {
            Data = files.Open(path, readOnly ? FileOpening.Read : files.FileExists(path) ? FileOpening.Write : FileOpening.Create);
            return;
        }

        _lock = PosixFileLayer.OpenHandle(path, readOnly ? Libc.O_RDONLY : Libc.O_RDWR | Libc.O_CREAT);
        Data = new PosixDataFile(_lock, path);
        if (Libc.Lock(_lock, (readOnly ? LockShared : Libc.LOCK_EX) | Libc.LOCK_NB) == 0) return;
        Exception error = Marshal.GetLastPInvokeError() == Libc.EAGAIN
            ? new BucketException(BucketError.Busy, $"{path} is already open, in this process or in another")
            : Libc.LastError("lock", path);
        Data.Dispose();
        throw error;
    }

    public IDataFile Data { get; }

    public static long OffsetOf(int page) => SealedBlock.Size + (long)page * Page.Size;

    /// <summary>Null if the header is damaged, which an interrupted checkpoint may cause.</summary>
    public BucketState? ReadState()
    {
        if (Data.Length == 0) return default(BucketState);
        if (SealedBlock.Read<Header>(Data, 0) is not { Magic: Magic, State.PageCount: >= 0 } header) return null;
        return header is { Version: Version, PageSize: Page.Size }
            ? header.State
            : throw BucketException.Corrupt($"{Data.Path} has format version {header.Version}; this build reads version {Version}");
    }

    public void WriteState(BucketState state)
    {
        SealedBlock.Write(Data, 0, new Header(Magic, Version, Page.Size, state));
        if (Data.Length > OffsetOf(state.PageCount)) Data.Truncate(OffsetOf(state.PageCount));
    }

    public void Dispose()
    {
        // A child process shares the descriptor between fork and exec, so closing alone may not release the lock at once.
        if (_lock is { IsClosed: false }) _ = Libc.Lock(_lock, Libc.LOCK_UN);
        Data.Dispose();
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(uint Magic, ushort Version, ushort PageSize, BucketState State);
}
