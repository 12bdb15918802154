using System.Buffers;
using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>
/// Reads one LTX file in constant memory. An ill-formed file throws <see cref="LtxException"/>.
/// Pages are provisional until <see cref="MoveNext"/> has returned false, because the file checksum comes last.
/// </summary>
internal sealed class LtxDecoder : IDisposable
{
    private readonly ReadWindow _window;
    private readonly LtxPageRules _rules;
    private readonly int _frameBytesMax;
    private byte[] _page;
    private int _frameBytes;
    private ulong _crc;

    // The index that the pages imply is not kept. Its length and CRC are enough to check the stored one.
    private long _indexBytes;
    private ulong _indexCrc;

    /// <summary>Reads the header. The source stays open, and must end where the file ends.</summary>
    public LtxDecoder(Stream source)
    {
        Span<byte> header = stackalloc byte[LtxHeader.Bytes];
        Header = LtxHeader.Read(header[..source.ReadAtLeast(header, header.Length, throwOnEndOfStream: false)]);
        _crc = Crc64Iso.Append(0, header);
        _rules = new LtxPageRules(Header);
        _frameBytesMax = LtxPageFrame.BytesMax(Header.PageSize);
        _window = new ReadWindow(source, _frameBytesMax);
        _page = ArrayPool<byte>.Shared.Rent(Header.PageSize);
    }

    public LtxHeader Header { get; }

    public uint PageNumber { get; private set; }

    /// <summary>Valid until the next <see cref="MoveNext"/>.</summary>
    public ReadOnlySpan<byte> Page => _page.AsSpan(0, Header.PageSize);

    /// <summary>Set once <see cref="MoveNext"/> has returned false.</summary>
    public LtxTrailer Trailer { get; private set; }

    /// <summary>The file offset after the current page.</summary>
    internal long Offset { get; private set; } = LtxHeader.Bytes;

    /// <summary>The current page as it is stored.</summary>
    internal ReadOnlySpan<byte> Frame => _window.Last(_frameBytes);

    /// <summary>Reads and checks a whole file.</summary>
    public static LtxHeader Verify(Stream source)
    {
        using var decoder = new LtxDecoder(source);
        decoder.ReadToEnd();
        return decoder.Header;
    }

    /// <summary>Reads the next page. After the last one it verifies the index and the trailer, and returns false.</summary>
    public bool MoveNext()
    {
        if (Trailer.FileChecksum != 0)
            return false;
        var frame = _window.Peek(_frameBytesMax);
        if (frame is [0, 0, 0, 0, 0, 0, ..])
        {
            Take(LtxFormat.PageHeaderBytes, "pages");
            ReadIndex();
            ReadTrailer();
            return false;
        }

        _frameBytes = LtxPageFrame.Read(frame, _page.AsSpan(0, Header.PageSize));
        PageNumber = LtxPageFrame.NumberOf(frame);
        _rules.Add(PageNumber, Page);
        _crc = LtxPageFrame.AppendChecksum(_crc, frame, Page);
        Span<byte> entry = stackalloc byte[LtxPageIndex.EntryBytesMax];
        entry = entry[..LtxPageIndex.WriteEntry(entry, PageNumber, Offset, _frameBytes)];
        _indexCrc = Crc64Iso.Append(_indexCrc, entry);
        _indexBytes += entry.Length;
        _window.Skip(_frameBytes);
        Offset += _frameBytes;
        return true;
    }

    public void Dispose()
    {
        _window.Dispose();
        ArrayPool<byte>.Shared.Return(_page);
        _page = [];
    }

    /// <summary>Returns the number of pages that were left.</summary>
    internal uint ReadToEnd(CancellationToken cancellation = default)
    {
        uint pages = 0;
        for (; MoveNext(); pages++)
            cancellation.ThrowIfCancellationRequested();
        return pages;
    }

    private void ReadIndex()
    {
        ulong crc = 0;
        for (var left = _indexBytes; left > 0; left -= _frameBytesMax)
            crc = Crc64Iso.Append(crc, Take((int)Math.Min(left, _frameBytesMax), "page index"));
        if (crc != _indexCrc || Take(1, "page index")[0] != 0 || TakeUInt64("page index") != (ulong)_indexBytes + 1)
            throw LtxPageIndex.Mismatch();
    }

    private void ReadTrailer()
    {
        var postApply = TakeUInt64("trailer");
        var computed = _crc | LtxChecksum.Flag;
        var stored = TakeUInt64("trailer");
        if (stored != computed)
            throw new LtxException(LtxProblem.FileChecksum, $"the file checksum is {stored:x16}, but the content gives {computed:x16}");
        if (!_window.Peek(1).IsEmpty)
            throw new LtxException(LtxProblem.TrailingBytes, "bytes follow the trailer");
        _rules.Finish(postApply);
        Trailer = new LtxTrailer(postApply, stored);
    }

    private ulong TakeUInt64(string part) => BinaryPrimitives.ReadUInt64BigEndian(Take(sizeof(ulong), part));

    private ReadOnlySpan<byte> Take(int count, string part)
    {
        var bytes = _window.Peek(count);
        if (bytes.Length < count)
            throw LtxException.Truncated(part);
        _window.Skip(count);
        _crc = Crc64Iso.Append(_crc, bytes);
        return bytes;
    }
}
