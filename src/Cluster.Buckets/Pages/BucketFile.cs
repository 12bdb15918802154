using System.Runtime.InteropServices;
using Cluster.Platform;
using Cluster.Platform.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Buckets.Pages;

/// <summary>The main file and its lock. Only a checkpoint writes it. A file without bytes is an empty bucket.</summary>
internal sealed class BucketFile : IDisposable
{
    public const ushort Version = 1;

    private const uint Magic = 0x544B4243; // "CBKT"

    private readonly SafeFileHandle? _lock;

    public BucketFile(IFileLayer files, string path, bool readOnly)
    {
        if (files is not ISystemFiles system)
        {
            Data = files.Open(path, readOnly ? FileOpening.Read : files.FileExists(path) ? FileOpening.Write : FileOpening.Create);
            return;
        }

        _lock = readOnly ? system.OpenHandle(path, FileMode.Open, FileAccess.Read) : system.OpenHandle(path, FileMode.OpenOrCreate);
        Data = system.Wrap(_lock, path);
        try
        {
            if (!system.TryLock(_lock, path, shared: readOnly))
                throw new BucketException(BucketError.Busy, $"{path} is already open, in this process or in another");

            // Windows makes the name of a new file durable only so.
            if (CurrentPlatform.IsPortable && !readOnly && Data.Length == 0) Data.Sync();
        }
        catch
        {
            Data.Dispose();
            throw;
        }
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
        if (_lock is { IsClosed: false }) CurrentPlatform.Files.Unlock(_lock);
        Data.Dispose();
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(uint Magic, ushort Version, ushort PageSize, BucketState State);
}
