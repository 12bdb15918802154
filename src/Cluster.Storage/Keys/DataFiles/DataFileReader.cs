using System.Buffers;
using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>
/// Reads and validates the sections of a data file. Damage throws <see cref="WalCorruptException"/>, because the original log records may
/// be gone. Single-threaded; does not own the file.
/// </summary>
internal sealed class DataFileReader : IDisposable
{
    private readonly IDataFile _file;
    private readonly DataFileInfo _info;
    private readonly bool _values;
    private byte[] _buffer = [];
    private long _next = DataFileHeader.Bytes;
    private int _section;
    private long _entries;
    private DataSection _current;

    private DataFileReader(IDataFile file, in DataFileInfo info, in DataFileFooter footer, bool values)
    {
        _file = file;
        _info = info;
        _values = values;
        Footer = footer;
    }

    public DataFileFooter Footer { get; }

    public DataSection Section => _current;

    /// <summary>Where the values of the current section begin in the file.</summary>
    public long ValuesOffset { get; private set; }

    /// <summary>The number of file bytes consumed.</summary>
    public long Offset => _next;

    public ReadOnlySpan<byte> Index => _buffer.AsSpan(DataSection.Bytes, _current.IndexBytes);

    /// <summary>Only if the reader was opened to read values.</summary>
    public ReadOnlySpan<byte> Values => _buffer.AsSpan(_current.ValuesStart, _current.ValueBytes);

    /// <summary>Checks the header and footer against the manifest.</summary>
    public static DataFileReader Open(IDataFile file, in DataFileInfo info, int shard, Guid clusterId, bool values)
    {
        Span<byte> bytes = stackalloc byte[DataFileHeader.Bytes];
        var length = file.Length;
        if (length != info.Bytes)
            throw Damage(file, length, info.First, $"it has {length} bytes, but the manifest says {info.Bytes}");
        if (file.Read(0, bytes) < bytes.Length || !DataFileHeader.TryRead(bytes, out var header))
            throw Damage(file, 0, info.First, "its header is not valid");
        if (header != new DataFileHeader(shard, info.Id, info.First, clusterId))
            throw Damage(file, 0, info.First, "its header belongs to another file");
        var footerAt = length - DataFileFooter.Bytes;
        bytes = bytes[..DataFileFooter.Bytes];
        if (footerAt < DataFileHeader.Bytes || file.Read(footerAt, bytes) < bytes.Length || !DataFileFooter.TryRead(bytes, out var footer))
            throw Damage(file, footerAt, info.Last, "its footer is not valid");
        if (footer.Id != info.Id || footer.Last != info.Last || footer.Entries != info.Entries || footer.FileBytes != length
            || footer.Sections < 0)
            throw Damage(file, footerAt, info.Last, "its footer does not match the manifest");
        return new DataFileReader(file, info, footer, values);
    }

    /// <summary>Opens a file without comparing it with a manifest.</summary>
    public static DataFileReader OpenAlone(IDataFile file, out DataFileHeader header)
    {
        Span<byte> bytes = stackalloc byte[DataFileHeader.Bytes];
        var length = file.Length;
        if (file.Read(0, bytes) < bytes.Length || !DataFileHeader.TryRead(bytes, out header))
            throw Damage(file, 0, Lsn.First, "its header is not valid");
        bytes = bytes[..DataFileFooter.Bytes];
        if (file.Read(Math.Max(0, length - bytes.Length), bytes) < bytes.Length || !DataFileFooter.TryRead(bytes, out var footer))
            throw Damage(file, Math.Max(0, length - bytes.Length), header.First, "its footer is not valid");
        return Open(
            file, new DataFileInfo(header.Id, header.First, footer.Last, Lsn.None, length, footer.Entries, 0), header.Shard,
            header.ClusterId, values: true);
    }

    /// <summary>Reads and verifies the next section. At the end, verifies the footer and returns false.</summary>
    public bool TryNext()
    {
        var end = _info.Bytes - DataFileFooter.Bytes;
        if (_next == end)
        {
            if (_section != Footer.Sections || _entries != Footer.Entries)
                throw Damage(_file, _next, _info.Last, "its sections do not match its footer");
            return false;
        }

        Rent(DataSection.Bytes, keep: 0);
        if (end - _next < DataSection.Bytes || _file.Read(_next, _buffer.AsSpan(0, DataSection.Bytes)) < DataSection.Bytes
            || !DataSection.TryRead(_buffer.AsSpan(0, DataSection.Bytes), out _current)
            || _current.Length > end - _next || _current.Number != _section
            || _current.First < _info.First || _current.Last > _info.Last)
            throw Damage(_file, _next, _info.First, "invalid section header");
        var length = _values ? _current.Length : _current.ValuesStart;
        Rent(length, keep: DataSection.Bytes);
        if (_file.Read(_next + DataSection.Bytes,
            _buffer.AsSpan(DataSection.Bytes, length - DataSection.Bytes)) < length - DataSection.Bytes
            || BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(4)) != Crc32C.Compute(_buffer.AsSpan(8, _current.ValuesStart - 8)))
            throw Damage(_file, _next, _current.First, "checksum mismatch in a section's index");
        if (_values && Crc32C.Compute(Values) != _current.ValueChecksum)
            throw Damage(_file, _next + _current.ValuesStart, _current.First, "checksum mismatch in a section's values");
        ValuesOffset = _next + _current.ValuesStart;
        _next += _current.Length;
        _section++;
        _entries += _current.Entries;
        return true;
    }

    public Extent SectionExtent() => _current.ToExtent(_next - _current.Length, _buffer);

    /// <summary>Continues after the next section, which is not read.</summary>
    public void Skip(Extent extent)
    {
        DataSection.TryRead(extent.Head, out var section);
        (_next, _section, _entries) = (extent.End, _section + 1, _entries + section.Entries);
    }

    /// <summary>Consumes the first entry of <paramref name="index"/>, the unread part of <see cref="Index"/>.</summary>
    public DataEntry Take(ref ReadOnlySpan<byte> index)
    {
        if (!DataEntry.TryRead(index, _current, out var entry))
            throw Damage(_file, _next - _current.Length, _current.First, "invalid entry in a section's index");
        index = index[entry.Length..];
        return entry;
    }

    /// <summary>Returns the operation that an entry points to, after checking that the two agree.</summary>
    public KeyOperationView Operation(in DataEntry entry, out ReadOnlySpan<byte> bytes)
    {
        bytes = Values.Slice(entry.Offset, entry.OperationLength);
        if (!KeyOperationView.TryParse(bytes, out var operation) || operation.Length != bytes.Length
            || operation.Kind != KeyOperationKind.Put || operation.Tag != entry.Tag
            || operation.HasExpiry != entry.HasExpiry || operation.ExpiresAt != entry.ExpiresAt || !operation.Key.SequenceEqual(entry.Key))
            throw Damage(_file, ValuesOffset + entry.Offset, entry.Lsn, "a value does not match its index entry");
        return operation;
    }

    public void Dispose()
    {
        if (_buffer.Length > 0)
            LargeArrays.Return(_buffer);
        _buffer = [];
    }

    private static WalCorruptException Damage(IDataFile file, long offset, Lsn lsn, string reason) => new(file.Path, offset, lsn, reason);

    private void Rent(int length, int keep)
    {
        if (_buffer.Length >= length)
            return;
        var larger = _values ? LargeArrays.RentInTurn(length) : LargeArrays.Rent(length);
        _buffer.AsSpan(0, keep).CopyTo(larger);
        if (_buffer.Length > 0)
            LargeArrays.Return(_buffer);
        _buffer = larger;
    }
}
