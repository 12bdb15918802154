using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Storage.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Finds the newest frame of each page in a range of the WAL, for ascending page numbers.
/// Memory is bounded: if the pages do not fit, the map keeps the lowest and scans the frame headers again for the rest.
/// </summary>
internal sealed class WalPageMap(FileStream wal, int pageSize, uint after, uint last, int entriesMax = 1 << 18)
{
    private readonly SafeFileHandle _file = wal.SafeFileHandle;

    /// <summary>The page number is in the high half and the frame's index in the low half.</summary>
    private readonly List<ulong> _entries = new((int)Math.Min(last - after, entriesMax));

    /// <summary>Pages above it are left for another scan.</summary>
    private uint _ceiling = uint.MaxValue;
    private int _cursor;

    /// <summary>Reads the range. False if it is not the one that ends with this checksum.</summary>
    public bool TryLoad(ulong salt, ulong checksum)
    {
        if (after == last) return true;
        if (SqliteWalReader.Open(wal) is not { } reader || reader.Salt != salt || !reader.TrySkipTo(after)) return false;
        while (reader.Frames < last && reader.TryRead(out var frame)) Add(frame.PageNumber, reader.Frames - 1);
        KeepNewest();
        return reader.Frames == last && reader.Checksum == checksum;
    }

    /// <summary>Moves to the lowest page at or above <paramref name="page"/> and returns it; uint.MaxValue if there is none.</summary>
    public uint Seek(uint page)
    {
        while (true)
        {
            while (_cursor < _entries.Count && PageOf(_entries[_cursor]) < page) _cursor++;
            if (_cursor < _entries.Count) return PageOf(_entries[_cursor]);
            if (_ceiling == uint.MaxValue) return uint.MaxValue;
            ScanFrom(page);
        }
    }

    public void ReadCurrent(Span<byte> page) => Read(page, (uint)_entries[_cursor], SqliteWalReader.FrameHeaderBytes);

    private static uint PageOf(ulong entry) => (uint)(entry >> 32);

    private void ScanFrom(uint lowest)
    {
        _entries.Clear();
        (_cursor, _ceiling) = (0, uint.MaxValue);
        Span<byte> number = stackalloc byte[sizeof(uint)];
        for (uint frame = after; frame < last; frame++)
        {
            Read(number, frame, 0);
            uint page = BinaryPrimitives.ReadUInt32BigEndian(number);
            if (page >= lowest) Add(page, frame);
        }

        KeepNewest();
    }

    private void Add(uint page, uint frame)
    {
        if (page > _ceiling) return;
        _entries.Add(((ulong)page << 32) | frame);
        if (_entries.Count < entriesMax) return;
        KeepNewest();
        int kept = entriesMax / 4 * 3;
        if (_entries.Count <= kept) return;
        CollectionsMarshal.SetCount(_entries, kept);
        _ceiling = PageOf(_entries[^1]);
    }

    private void KeepNewest()
    {
        _entries.Sort();
        int count = 0;
        for (int i = 0; i < _entries.Count; i++)
        {
            if (i + 1 == _entries.Count || PageOf(_entries[i + 1]) != PageOf(_entries[i])) _entries[count++] = _entries[i];
        }

        CollectionsMarshal.SetCount(_entries, count);
    }

    private void Read(Span<byte> into, uint frame, int offset)
    {
        if (RandomAccess.Read(_file, into, SqliteWalReader.OffsetAfter(frame, pageSize) + offset) < into.Length)
            throw new InvalidDataException($"{wal.Name} was truncated while it was read");
    }
}
