using System.Buffers;

namespace Cluster.Sqlite.Client;

internal sealed class RowBufferException(string folder, Exception cause)
    : IOException($"a large result needs a temporary file in {folder}: {cause.Message}", cause);

/// <summary>
/// Bytes that are written once and then read. What memory cannot hold goes to a temporary file. The server uses it too.
/// </summary>
/// <param name="folder">Null for the system's temporary folder.</param>
/// <param name="mayHold">Whether that many bytes may be in memory.</param>
internal sealed class RowBuffer(string? folder, Func<long, bool> mayHold) : IBufferWriter<byte>, IDisposable
{
    public const int PieceBytes = 64 << 10;

    private byte[] _tail = [];
    private int _tailLength;
    private FileStream? _file;
    private long _fileLength;

    public long Length => _fileLength + _tailLength;

    public void Advance(int count) => _tailLength += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <exception cref="RowBufferException">The file cannot be written.</exception>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        while (_tail.Length - _tailLength < Math.Max(sizeHint, 1))
        {
            int larger = Math.Max(1024, 2 * _tail.Length);
            if (larger <= PieceBytes || _tailLength == 0 || (_file is null && mayHold(larger))) Array.Resize(ref _tail, larger);
            else Spill();
        }

        return _tail.AsMemory(_tailLength);
    }

    public void Truncate(long length)
    {
        _fileLength = Math.Min(_fileLength, length);
        _tailLength = (int)(length - _fileLength);
    }

    public void Read(long offset, Span<byte> into)
    {
        int stored = (int)Math.Clamp(_fileLength - offset, 0, into.Length);
        if (stored > 0)
        {
            if (_file!.Position != offset) _file.Position = offset;
            _file.ReadExactly(into[..stored]);
        }

        if (stored < into.Length)
            _tail.AsSpan(0, _tailLength).Slice((int)(offset + stored - _fileLength), into.Length - stored).CopyTo(into[stored..]);
    }

    public byte[] Read(long offset, long length)
    {
        byte[] bytes = new byte[length];
        Read(offset, bytes);
        return bytes;
    }

    public void Dispose() => _file?.Dispose();

    private static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = PieceBytes };
        if (OperatingSystem.IsWindows()) options.Options = FileOptions.DeleteOnClose;
        else options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var file = new FileStream(path, options);
        if (!OperatingSystem.IsWindows()) File.Delete(path); // So a crash leaves nothing.
        return file;
    }

    private void Spill()
    {
        string place = folder ?? Path.GetTempPath();
        try
        {
            _file ??= Create(Path.Combine(place, $"rows-{Guid.NewGuid():N}"));
            RandomAccess.Write(_file.SafeFileHandle, _tail.AsSpan(0, _tailLength), _fileLength);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new RowBufferException(place, error);
        }

        (_fileLength, _tailLength) = (Length, 0);
        if (_tail.Length > PieceBytes) _tail = new byte[PieceBytes];
    }
}
