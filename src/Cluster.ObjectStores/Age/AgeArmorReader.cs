using System.Buffers;
using System.Buffers.Text;
using Cluster.Storage.Archive.Age;

namespace Cluster.ObjectStores.Age;

/// <summary>Decodes the text form of an age file (<c>age --armor</c>). The source stays open.</summary>
internal sealed class AgeArmorReader(Stream source) : ForwardStream
{
    private const int Columns = 64;
    private const int BytesPerLine = 48;

    private readonly BufferedStream _source = new(source);
    private readonly byte[] _line = new byte[1024];
    private readonly byte[] _decoded = new byte[BytesPerLine];
    private ReadOnlyMemory<byte> _left;
    private Part _part;

    private enum Part
    {
        Before,
        Body,
        AfterShortLine,
        After,
    }

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        while (_left.IsEmpty)
        {
            if (!TryReadLine(out var line))
                return _part == Part.After ? 0 : throw Invalid();
            _part = _part switch
            {
                Part.Before or Part.After when line.Trim(" \t\r"u8).IsEmpty => _part,
                Part.Before when line.SequenceEqual("-----BEGIN AGE ENCRYPTED FILE-----"u8) => Part.Body,
                Part.Body or Part.AfterShortLine when line.SequenceEqual("-----END AGE ENCRYPTED FILE-----"u8) => Part.After,
                Part.Body => Decode(line),
                _ => throw Invalid(),
            };
        }

        var count = Math.Min(buffer.Length, _left.Length);
        _left.Span[..count].CopyTo(buffer);
        _left = _left[count..];
        return count;
    }

    private Part Decode(ReadOnlySpan<byte> line)
    {
        if (line.IsEmpty || Base64.DecodeFromUtf8(line, _decoded, out _, out var count) != OperationStatus.Done)
            throw Invalid();
        _left = _decoded.AsMemory(0, count);
        Span<byte> canonical = stackalloc byte[Columns];
        Base64.EncodeToUtf8(_left.Span, canonical, out _, out var length);
        if (!line.SequenceEqual(canonical[..length]))
            throw Invalid();
        return count == BytesPerLine ? Part.Body : Part.AfterShortLine;
    }

    private bool TryReadLine(out ReadOnlySpan<byte> line)
    {
        int length = 0, next;
        while ((next = _source.ReadByte()) is not (-1 or '\n'))
        {
            if (length == _line.Length)
                throw Invalid();
            _line[length++] = (byte)next;
        }

        line = _line.AsSpan(0, length > 0 && _line[length - 1] == '\r' ? length - 1 : length);
        return next >= 0 || length > 0;
    }

    private static AgeException Invalid() => new(AgeProblem.Armor, "the armor is ill-formed");
}
