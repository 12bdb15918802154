using System.Text;

namespace Cluster.Commands.Dump;

/// <summary>Writes an RDB file. It must be able to seek and read, because a large collection's count is known only at its end.</summary>
internal sealed class RdbWriter
{
    private readonly Stream _file;
    private readonly ByteBuffer _head = new();
    private readonly ValueEncoder _value = new();
    private long _endOfWhole;
    private int _database = -1;

    public RdbWriter(Stream file, int version)
    {
        _file = file;
        _head.Assign(Encoding.ASCII.GetBytes(version < DumpFormat.Valkey9 ? $"REDIS{version:D4}" : $"VALKEY{version:D3}"));
        WriteHead();
    }

    public void WriteLibrary(ReadOnlySpan<byte> source)
    {
        DropUnended();
        _head.Append((byte)RdbCode.Library);
        _head.AppendString(source);
        WriteHead();
    }

    /// <summary>The key counts only after <see cref="EndKey"/>. Anything else that is written takes its place.</summary>
    public IValueSink BeginKey(int database, ReadOnlySpan<byte> name, long expiresAt, DumpType type)
    {
        DropUnended();
        if (database != _database)
        {
            _head.Append((byte)RdbCode.Database);
            _head.AppendLength((ulong)(_database = database));
            WriteHead();
        }

        if (expiresAt != 0)
        {
            _head.Append((byte)RdbCode.ExpiryMillis);
            _head.AppendInteger(expiresAt, sizeof(long));
        }

        _head.Append((byte)type);
        _head.AppendString(name);
        _value.Begin(type);
        return _value;
    }

    /// <summary>Moves the elements so far from memory to the file.</summary>
    public void Spill() => WriteValue(isWide: true);

    public void EndKey()
    {
        _value.End();
        WriteValue(isWide: _file.Position > _endOfWhole);
        _endOfWhole = _file.Position;
    }

    public void End()
    {
        DropUnended();
        _file.WriteByte((byte)RdbCode.End);
        _file.Position = 0;
        var written = new ByteSource(_file);
        written.BeginChecksum();
        written.Read(_file.Length, to: null);
        _head.AppendInteger((long)written.EndChecksum(), sizeof(long));
        WriteHead();
    }

    private void DropUnended()
    {
        if (_file.Position > _endOfWhole) _file.SetLength(_endOfWhole);
        _head.Clear();
    }

    private void WriteHead()
    {
        _file.Write(_head.Span);
        _head.Clear();
        _endOfWhole = _file.Position;
    }

    /// <summary>Writes the key's head, again if it was written before, and appends the new elements.</summary>
    private void WriteValue(bool isWide)
    {
        (long end, int keyBytes) = (_file.Position, _head.Length);
        _value.AppendHeader(_head, isWide);
        if (end > _endOfWhole) _file.Position = _endOfWhole;
        _file.Write(_head.Span);
        if (end > _endOfWhole) _file.Position = end;
        _file.Write(_value.Body.Span);
        _value.Body.Clear();
        _head.Truncate(keyBytes);
    }
}
