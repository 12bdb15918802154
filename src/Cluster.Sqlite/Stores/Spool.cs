using System.Buffers;
using Cluster.ObjectStores;
using Cluster.Platform;
using Cluster.Platform.Checksums;

namespace Cluster.Sqlite.Stores;

/// <summary>Content that is written once and then read any number of times. Above a limit it moves to a scratch file.</summary>
internal sealed class Spool(string? folder, CancellationToken cancellation) : ForwardStream
{
    private const int MemoryBytesMax = 256 << 10;

    private readonly List<uint> _runningCrcs = [];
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
            Append(_file, _memory.AsSpan(0, _length));
            ReturnMemory();
        }

        Append(_file, buffer);
    }

    /// <summary>A seekable stream with its own position. It is valid until the spool is disposed.</summary>
    public Stream OpenRead() => _file is null
        ? new MemoryStream(_memory, 0, _length, writable: false)
        : new SpoolReader(_file.SafeFileHandle, Bytes, _runningCrcs);

    protected override void Dispose(bool disposing)
    {
        ReturnMemory();
        _file?.Dispose();
        base.Dispose(disposing);
    }

    private void Append(FileStream file, ReadOnlySpan<byte> bytes)
    {
        var offset = (int)(file.Position % SpoolReader.BlockBytes);
        file.Write(bytes);
        for (; !bytes.IsEmpty; offset = 0)
        {
            if (offset == 0)
                _runningCrcs.Add(~0u);
            var count = Math.Min(bytes.Length, SpoolReader.BlockBytes - offset);
            _runningCrcs[^1] = Crc32C.Update(_runningCrcs[^1], bytes[..count]);
            bytes = bytes[count..];
        }
    }

    private void ReturnMemory()
    {
        ArrayPool<byte>.Shared.Return(_memory);
        _memory = [];
    }
}
