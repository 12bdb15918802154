using System.Buffers;
using Cluster.Storage.Archive;
using Cluster.Storage.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite;

/// <summary>Content that is written once and then read any number of times. Above a limit it moves to a scratch file.</summary>
internal sealed class Spool(string? folder, CancellationToken cancellation) : ForwardStream
{
    private const int MemoryBytesMax = 256 << 10;

    private byte[] _memory = ArrayPool<byte>.Shared.Rent(MemoryBytesMax);
    private int _length;
    private FileStream? _file;

    public override bool CanWrite => true;

    public long Bytes => _file?.Position ?? _length;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        cancellation.ThrowIfCancellationRequested();
        if (_file is null && buffer.TryCopyTo(_memory.AsSpan(_length)))
        {
            _length += buffer.Length;
            return;
        }

        if (_file is null)
        {
            _file = ScratchFile.Create(folder);
            _file.Write(_memory, 0, _length);
            ReturnMemory();
        }

        _file.Write(buffer);
    }

    /// <summary>A seekable stream with its own position. It is valid until the spool is disposed.</summary>
    public Stream OpenRead()
    {
        if (_file is null)
            return new MemoryStream(_memory, 0, _length, writable: false);
        var borrowed = new SafeFileHandle(_file.SafeFileHandle.DangerousGetHandle(), ownsHandle: false);
        return new FileStream(borrowed, FileAccess.Read, bufferSize: 64 << 10) { Position = 0 };
    }

    protected override void Dispose(bool disposing)
    {
        ReturnMemory();
        _file?.Dispose();
        base.Dispose(disposing);
    }

    private void ReturnMemory()
    {
        ArrayPool<byte>.Shared.Return(_memory);
        _memory = [];
    }
}
