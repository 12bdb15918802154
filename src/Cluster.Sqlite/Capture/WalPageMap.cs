using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Finds the newest frame of each page in a range of the WAL, for ascending page numbers.
/// Memory is bounded: if the pages do not fit, the map keeps the lowest and scans the frame headers again for the rest.
/// </summary>
internal sealed class WalPageMap(FileStream wal, int pageSize, uint after, uint last, int entriesMax = 1 << 18)
{
    /// <summary>From this many frames on, a buffer costs less than a system call for each.</summary>
    private const int BufferedFramesMin = 256;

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
        Stream source = last - after < BufferedFramesMin ? wal : new BufferedStream(wal, DatabaseFile.ReadBytesMax);
        if (SqliteWalReader.Open(source) is not { } reader || reader.Salt != salt || !reader.TrySkipTo(after)) return false;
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

    /// <summary>Reads the current page, and the next pages while their frames follow it and fit. Returns the number of pages.</summary>
    public int ReadCurrent(Span<byte> pages)
    {
        const ulong NextPageAndFrame = (1UL << 32) + 1;
        int frameBytes = SqliteWalReader.FrameHeaderBytes + pageSize, count = 1;
        int countMax = Math.Min(_entries.Count - _cursor, pages.Length / frameBytes);
        while (count < countMax && _entries[_cursor + count] == _entries[_cursor + count - 1] + NextPageAndFrame) count++;
        Read(pages[..((count * frameBytes) - SqliteWalReader.FrameHeaderBytes)], (uint)_entries[_cursor], SqliteWalReader.FrameHeaderBytes);
        for (int i = 1; i < count; i++) pages.Slice(i * frameBytes, pageSize).CopyTo(pages[(i * pageSize)..]);
        return count;
    }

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
