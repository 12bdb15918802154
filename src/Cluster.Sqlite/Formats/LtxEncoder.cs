using System.Buffers;
using System.Buffers.Binary;
using Cluster.Platform;
using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>
/// Writes one LTX file in constant memory: a long page index spills to a scratch file.
/// Whatever would make the file ill-formed throws <see cref="LtxException"/>. The file is valid only after <see cref="Finish"/>.
/// </summary>
internal sealed class LtxEncoder : IDisposable
{
    private const int BufferBytes = 256 << 10;

    private readonly Stream _target;
    private readonly int _pageSize;
    private readonly LtxPageEncoding _encoding;
    private readonly string? _temporaryFolder;
    private readonly LtxPageRules _rules;
    private byte[] _buffer;
    private int _buffered = LtxHeader.Bytes;
    private long _flushed;
    private byte[] _index;
    private int _indexed;
    private FileStream? _spilled;
    private ulong _spilledCrc;
    private ulong _crc;

    /// <param name="target">Stays open. It needs no buffer of its own.</param>
    /// <param name="header">Validated at once.</param>
    /// <param name="encoding">Of every page.</param>
    /// <param name="temporaryFolder">For the index of more than about 25,000 pages. Null: the system's.</param>
    public LtxEncoder(Stream target, LtxHeader header, LtxPageEncoding encoding = LtxPageEncoding.Frame, string? temporaryFolder = null)
    {
        header.Validate();
        (_target, _pageSize, _encoding, _temporaryFolder) = (target, header.PageSize, encoding, temporaryFolder);
        _rules = new LtxPageRules(header);
        _buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        _index = ArrayPool<byte>.Shared.Rent(BufferBytes);
        header.Write(_buffer);
        _crc = Crc64Iso.Append(0, _buffer.AsSpan(0, LtxHeader.Bytes));
    }

    /// <summary>Page numbers must ascend and skip <see cref="LtxHeader.LockPage"/>.</summary>
    public void WritePage(uint number, ReadOnlySpan<byte> page)
    {
        var room = BeginPage(number, page);
        EndPage(room[..LtxPageFrame.Write(number, page, _encoding, room)], page);
    }

    /// <summary>Writes the index and the trailer, and disposes the encoder.</summary>
    public LtxTrailer Finish(ulong postApplyChecksum = 0)
    {
        _rules.Finish(postApplyChecksum);
        Append(stackalloc byte[LtxFormat.PageHeaderBytes]);
        var indexAt = _flushed + _buffered;
        AppendIndex();
        Append([0]);
        Append((ulong)(_flushed + _buffered - indexAt));
        Append(postApplyChecksum);
        var trailer = new LtxTrailer(postApplyChecksum, _crc | LtxChecksum.Flag);
        Append(trailer.FileChecksum);
        Flush();
        Dispose();
        return trailer;
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        ArrayPool<byte>.Shared.Return(_index);
        _buffer = _index = [];
        _spilled?.Dispose();
    }

    /// <summary>Writes the decoder's current page. It is compressed again only if its encoding differs.</summary>
    internal void CopyPage(LtxDecoder source)
    {
        if (LtxPageFrame.EncodingOf(source.Frame) != _encoding)
        {
            WritePage(source.PageNumber, source.Page);
            return;
        }

        source.Frame.CopyTo(BeginPage(source.PageNumber, source.Page));
        EndPage(source.Frame, source.Page);
    }

    private Span<byte> BeginPage(uint number, ReadOnlySpan<byte> page)
    {
        if (page.Length != _pageSize)
            throw new LtxException(LtxProblem.PageSize, $"page {number} has {page.Length} bytes, not {_pageSize}");
        _rules.Add(number, page);
        return Reserve(LtxPageFrame.BytesMax(_pageSize));
    }

    private void EndPage(ReadOnlySpan<byte> frame, ReadOnlySpan<byte> page)
    {
        if (_indexed + LtxPageIndex.EntryBytesMax > BufferBytes)
            SpillIndex();
        _indexed += LtxPageIndex.WriteEntry(_index.AsSpan(_indexed), LtxPageFrame.NumberOf(frame), _flushed + _buffered, frame.Length);
        _crc = LtxPageFrame.AppendChecksum(_crc, frame, page);
        _buffered += frame.Length;
    }

    private void SpillIndex()
    {
        _spilled ??= ScratchFile.Create(_temporaryFolder);
        _spilled.Write(_index, 0, _indexed);
        _spilledCrc = Crc64Iso.Append(_spilledCrc, _index.AsSpan(0, _indexed));
        _indexed = 0;
    }

    private void AppendIndex()
    {
        if (_spilled is null)
        {
            Append(_index.AsSpan(0, _indexed));
            return;
        }

        SpillIndex();
        _spilled.Position = 0;
        ulong crc = 0;
        while (_spilled.Read(_index, 0, BufferBytes) is > 0 and var count)
        {
            crc = Crc64Iso.Append(crc, _index.AsSpan(0, count));
            Append(_index.AsSpan(0, count));
        }

        if (crc != _spilledCrc)
            throw new IOException("the temporary file of a page index does not read back as it was written");
    }

    private void Append(ulong value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, value);
        Append(bytes);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Reserve(bytes.Length));
        _buffered += bytes.Length;
        _crc = Crc64Iso.Append(_crc, bytes);
    }

    private Span<byte> Reserve(int count)
    {
        ObjectDisposedException.ThrowIf(_buffer.Length == 0, this);
        if (_buffered + count > _buffer.Length)
            Flush();
        return _buffer.AsSpan(_buffered, count);
    }

    private void Flush()
    {
        _target.Write(_buffer, 0, _buffered);
        _flushed += _buffered;
        _buffered = 0;
    }
}
