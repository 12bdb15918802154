using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>
/// Writes a data file section by section, under a temporary name until it is complete and synced. One thread at a time. After a crash the
/// file either has the temporary name or is in no manifest, so recovery deletes it.
/// </summary>
internal sealed class DataFileWriter : IDisposable
{
    private readonly StorageEnvironment _environment;
    private readonly string _folder;
    private readonly string _temporary;
    private readonly Lsn _first;
    private readonly IDataFile _file;
    private byte[] _index = LargeArrays.Rent(DataSection.TargetBytes);
    private byte[] _values = LargeArrays.Rent(2 * DataSection.TargetBytes);
    private readonly ExtentTable _extents = new();
    private int _indexLength = DataSection.Bytes;
    private int _valuesLength;
    private int _sectionEntries;
    private Lsn _sectionFirst;
    private Lsn _sectionLast;
    private int _sections;
    private long _entries;
    private long _tombstones;
    private long _valueBytes;
    private long _synced;
    private uint _checksum = ~0u;

    public DataFileWriter(StorageEnvironment environment, string folder, in DataFileHeader header)
    {
        _environment = environment;
        _folder = folder;
        _first = header.First;
        Id = header.Id;
        _temporary = Path.Combine(folder, FormattableString.Invariant($"{DataFileInfo.Prefix}{header.Id:x16}{StateFile.TemporarySuffix}"));
        _file = environment.Files.Open(_temporary, FileOpening.Replace);
        Span<byte> bytes = stackalloc byte[DataFileHeader.Bytes];
        header.Write(bytes);
        _extents.Add(Extent.OfFrame(0, bytes));
        try
        {
            Write(bytes);
        }
        catch
        {
            Abandon();
            throw;
        }
    }

    public ulong Id { get; }

    /// <summary>Bytes written to the file, excluding the section being filled.</summary>
    public long Written { get; private set; }

    public long Unsynced => Written - _synced;

    /// <summary>The file's length if it ended now.</summary>
    public long Length => Written + _indexLength + _valuesLength + DataFileFooter.Bytes;

    public long Entries => _entries;

    public void AddPut(Lsn lsn, in KeyOperationView operation, ReadOnlySpan<byte> bytes)
    {
        var kind = operation.HasExpiry ? DataEntryKind.PutWithExpiry : DataEntryKind.Put;
        Add(kind, lsn, operation.Key, bytes.Length, operation.ExpiresAt, operation.Tag);
        _valueBytes += bytes.Length;
        if (_valuesLength + bytes.Length > _values.Length)
        {
            WriteSection(lastValue: bytes);
            return;
        }

        bytes.CopyTo(_values.AsSpan(_valuesLength));
        _valuesLength += bytes.Length;
        WriteSectionIfFull();
    }

    public void AddTombstone(Lsn lsn, ReadOnlySpan<byte> key)
    {
        Add(DataEntryKind.Tombstone, lsn, key, 0, 0, 0);
        _tombstones++;
        WriteSectionIfFull();
    }

    /// <summary>Syncs the bytes written so far, to keep the final sync short.</summary>
    public void Sync()
    {
        _file.Sync();
        _synced = Written;
    }

    /// <summary>
    /// Completes, syncs and renames the file, which covers the log up to <paramref name="last"/>. The caller syncs the folder.
    /// </summary>
    public WrittenDataFile Finish(Lsn last, Lsn cleanThrough)
    {
        WriteSection();
        var length = Written + DataFileFooter.Bytes;
        Span<byte> bytes = stackalloc byte[DataFileFooter.Bytes];
        new DataFileFooter(Id, last, _sections, _entries, _tombstones, _valueBytes, length).Write(bytes);
        _extents.Add(Extent.OfFrame(Written, bytes));
        Write(bytes);
        _environment.CrashPoints.Reached("merge.data-written");
        Sync();
        _environment.CrashPoints.Reached("merge.data-synced");
        var info = new DataFileInfo(Id, _first, last, cleanThrough, length, _entries, ~_checksum);
        _environment.Files.Rename(_temporary, Path.Combine(_folder, info.Name));
        _environment.CrashPoints.Reached("merge.data-renamed");
        Dispose();
        return new WrittenDataFile(info, _valueBytes, _tombstones, _extents);
    }

    /// <summary>Deletes the partial file. If that fails, recovery deletes it.</summary>
    public void Abandon()
    {
        Dispose();
        try
        {
            _environment.Files.Delete(_temporary);
        }
        catch (StorageFailedException)
        {
            // Recovery deletes files with temporary names.
        }
    }

    public void Dispose()
    {
        _file.Dispose();
        if (_index.Length == 0)
            return;
        LargeArrays.Return(_index);
        LargeArrays.Return(_values);
        _index = _values = [];
    }

    private void Add(DataEntryKind kind, Lsn lsn, ReadOnlySpan<byte> key, int operationLength, long expiresAt, byte tag)
    {
        var length = DataEntry.LengthOf(kind, key.Length);
        if (_indexLength + length > _index.Length)
            Grow(ref _index, _indexLength, _indexLength + length);
        DataEntry.Write(
            _index.AsSpan(_indexLength), kind, key, operationLength == 0 ? 0 : _valuesLength, operationLength, lsn, expiresAt, tag);
        _indexLength += length;
        if (_sectionEntries++ == 0)
            _sectionFirst = lsn;
        _sectionLast = lsn;
        _entries++;
    }

    private static void Grow(ref byte[] buffer, int used, int needed)
    {
        var larger = LargeArrays.Rent(Math.Max(needed, 2 * buffer.Length));
        buffer.AsSpan(0, used).CopyTo(larger);
        LargeArrays.Return(buffer);
        buffer = larger;
    }

    private void WriteSectionIfFull()
    {
        if (_valuesLength >= DataSection.TargetBytes || _indexLength >= DataSection.TargetBytes)
            WriteSection();
    }

    /// <param name="lastValue">A large one. It is written from where it is, because a copy would double the memory of its merge.</param>
    private void WriteSection(ReadOnlySpan<byte> lastValue = default)
    {
        if (_sectionEntries == 0)
            return;
        var values = _values.AsSpan(0, _valuesLength);
        var head = _index.AsSpan(0, _indexLength);
        var checksum = ~Crc32C.Update(Crc32C.Update(~0u, values), lastValue);
        var section = new DataSection(
            _sections, _sectionEntries, head.Length - DataSection.Bytes, values.Length + lastValue.Length, checksum, _sectionFirst,
            _sectionLast);
        section.Write(head);
        var extent = section.ToExtent(Written, head);
        extent.Sums = new BlockSums(section.Length / section.Entries, section.Length);
        extent.Sums.Append(head);
        extent.Sums.Append(values);
        extent.Sums.Append(lastValue);
        _extents.Add(extent);
        Write(head);
        Write(values);
        if (!lastValue.IsEmpty)
            Write(lastValue);
        _sections++;
        _sectionEntries = 0;
        _indexLength = DataSection.Bytes;
        _valuesLength = 0;
        _environment.CrashPoints.Reached("merge.section-written");
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _file.Write(Written, bytes);
        _checksum = Crc32C.Update(_checksum, bytes);
        Written += bytes.Length;
    }
}
