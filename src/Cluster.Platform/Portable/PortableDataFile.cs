using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Portable;

/// <summary>A file on .NET's <see cref="RandomAccess"/>. It takes no hints, and cannot tell whether a read would wait.</summary>
internal sealed class PortableDataFile(SafeFileHandle handle, string path) : IDataFile
{
    public string Path => path;

    public long Length => FileErrors.Run("measure", path, () => RandomAccess.GetLength(handle));

    public int Read(long offset, Span<byte> destination)
    {
        try
        {
            var done = 0;
            while (done < destination.Length && RandomAccess.Read(handle, destination[done..], offset + done) is > 0 and var count)
                done += count;
            return done;
        }
        catch (Exception error) when (IsFailure(error))
        {
            throw FileErrors.Of("read", path, error);
        }
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        try
        {
            RandomAccess.Write(handle, source, offset);
            DiskCounters.CountWritten(source.Length);
        }
        catch (Exception error) when (IsFailure(error))
        {
            throw FileErrors.Of("write", path, error);
        }
    }

    public unsafe void Write(long offset, ReadOnlySpan<IoRange> source)
    {
        foreach (var range in source)
        {
            Write(offset, new ReadOnlySpan<byte>((void*)range.Address, range.Length));
            offset += range.Length;
        }
    }

    public void Sync()
    {
        var began = TimeProvider.System.GetTimestamp();
        if (OperatingSystem.IsWindows())
            FileErrors.Run(StorageFailedException.SyncOperation, path, () => RandomAccess.FlushToDisk(handle));
        else
            Unix.Sync(handle, path);
        DiskCounters.CountSync(TimeProvider.System.GetElapsedTime(began));
    }

    public void Truncate(long length) => FileErrors.Run("truncate", path, () => RandomAccess.SetLength(handle, length));

    /// <summary>A larger length alone would leave a hole, which reserves nothing.</summary>
    public void Allocate(long length) => FileErrors.Run("allocate", path, () =>
    {
        var zeros = new byte[64 << 10];
        for (var end = Length; end < length; end += zeros.Length)
            RandomAccess.Write(handle, zeros.AsSpan(0, (int)Math.Min(zeros.Length, length - end)), end);
    });

    public void Dispose() => handle.Dispose();

    /// <summary>.NET reports a file that grows too large as a wrong argument.</summary>
    private static bool IsFailure(Exception error) => error is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;
}
