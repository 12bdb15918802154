using System.Buffers.Binary;
using Cluster.Sqlite.Formats;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Node.Verbs.Finding;

/// <summary>A temporary SQLite file whose pages can be read as they are, and as they were before the last transaction.</summary>
internal sealed class DatabasePages : IDisposable
{
    private const int PageSizeOffset = 16, LargestPageSize = 65536;

    private readonly SafeFileHandle _file;
    private readonly SafeFileHandle _overwritten;

    /// <summary>For each page of the last transaction, the offset of its earlier bytes in <see cref="_overwritten"/>.</summary>
    private readonly Dictionary<uint, long> _changed = [];

    private int _pageSize;

    /// <param name="path">It is created if it does not exist.</param>
    public DatabasePages(string path)
    {
        _file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite);
        _overwritten = File.OpenHandle(path + ".before", FileMode.Create, FileAccess.ReadWrite);
        Span<byte> size = stackalloc byte[sizeof(ushort)];
        if (RandomAccess.Read(_file, size, PageSizeOffset) == 0) return;
        _pageSize = BinaryPrimitives.ReadUInt16BigEndian(size) is not 1 and var bytes ? bytes : LargestPageSize;
    }

    public bool IsEmpty => _pageSize == 0;

    /// <summary>The pages that the last transaction wrote.</summary>
    public IEnumerable<uint> Changed => _changed.Keys;

    /// <summary>Pages beyond the new end stay in the file. Nothing refers to them any more.</summary>
    public void Apply(Stream ltx)
    {
        using var decoder = new LtxDecoder(ltx);
        _pageSize = decoder.Header.PageSize;
        _changed.Clear();
        while (decoder.MoveNext())
        {
            long offset = (long)_changed.Count * _pageSize;
            RandomAccess.Write(_overwritten, Read(decoder.PageNumber), offset);
            RandomAccess.Write(_file, decoder.Page, OffsetOf(decoder.PageNumber));
            _changed.Add(decoder.PageNumber, offset);
        }
    }

    public byte[] Read(uint page) => Read(_file, OffsetOf(page));

    public byte[] ReadEarlier(uint page) => _changed.TryGetValue(page, out long offset) ? Read(_overwritten, offset) : Read(page);

    public void Dispose()
    {
        using (_file) _overwritten.Dispose();
    }

    private long OffsetOf(uint page) => (page - 1L) * _pageSize;

    private byte[] Read(SafeFileHandle file, long offset)
    {
        byte[] page = new byte[_pageSize];
        RandomAccess.Read(file, page, offset);
        return page;
    }
}
