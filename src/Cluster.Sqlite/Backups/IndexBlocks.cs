using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Backups;

/// <summary>Where an index puts a page: at <see cref="Entry"/>, or nowhere, since that entry is followed by a higher page.</summary>
/// <param name="Entry">The last one up to the page. Before the first it has the number 0 and no bytes.</param>
/// <param name="Next">The number of the entry after it; 0 at the end.</param>
internal readonly record struct IndexPlace(LtxPageLocation Entry, uint Next)
{
    public static IndexPlace In(ReadOnlySpan<LtxPageLocation> entries, uint number, out int index)
    {
        index = entries.BinarySearch(new Wanted(number));
        if (index < 0) index = ~index - 1;
        return new(index < 0 ? new(0, 0, LtxHeader.Bytes) : entries[index], index + 1 < entries.Length ? entries[index + 1].Number : 0);
    }

    private readonly struct Wanted(uint number) : IComparable<LtxPageLocation>
    {
        public int CompareTo(LtxPageLocation other) => number.CompareTo(other.Number);
    }
}

/// <summary>
/// Searches a page index without fetching all of it. Entries have no fixed size, but each page starts where the previous one ends.
/// Only one way to group a block's numbers into entries has that property. Blocks; thread-safe.
/// </summary>
internal sealed class IndexBlocks
{
    private const int BlockBytes = 16 << 10;

    /// <summary>Any two neighbouring entries are together in some block.</summary>
    private const int OverlapBytes = 3 * LtxPageIndex.EntryBytesMax;
    private const int GuessesMax = 3;

    private readonly FileRanges _file;
    private readonly LtxHeader _header;
    private readonly ReadCache _cache;
    private readonly long _start;
    private readonly long _end;

    public IndexBlocks(FileRanges file, LtxHeader header, ReadCache cache, CancellationToken cancellation)
    {
        (_file, _header, _cache) = (file, header, cache);
        long sizeAt = file.Length - LtxTrailer.Bytes - sizeof(long);
        _start = LtxPageIndex.StartOf(sizeAt, BinaryPrimitives.ReadInt64BigEndian(file.Read(sizeAt, sizeof(long), false, cancellation)));
        _end = sizeAt - 1;
    }

    /// <summary>It also takes the remainder, so that no block is short.</summary>
    private long LastBlock => Math.Max(0, ((_end - _start) / BlockBytes) - 1);

    public IEnumerable<LtxPageLocation> ReadAll(CancellationToken cancellation)
    {
        long end = 0;
        for (long block = 0; block <= LastBlock; block++)
        {
            foreach (var entry in Load(block, cancellation).SkipWhile(entry => entry.Offset < end))
            {
                end = entry.End;
                yield return entry;
            }
        }
    }

    public IndexPlace Find(uint number, CancellationToken cancellation)
    {
        long low = 0, high = LastBlock, lowPage = 0, highPage = Math.Max(number, _header.Commit) + 1L;
        for (int step = 0; low <= high; step++)
        {
            long block = step < GuessesMax ? low + ((high - low + 1) * (number - lowPage) / (highPage - lowPage)) : (low + high) / 2;
            var entries = Load(block, cancellation);
            if (block > 0 && number < entries[0].Number) (high, highPage) = (block - 1, entries[0].Number);
            else if (block < LastBlock && number > entries[^1].Number) (low, lowPage) = (block + 1, entries[^1].Number);
            else return IndexPlace.In(entries, number, out _);
        }

        throw LtxPageIndex.Mismatch();
    }

    private LtxPageLocation[] Load(long block, CancellationToken cancellation)
    {
        if (_cache.Find<LtxPageLocation[]>(this, block) is { } cached) return cached;
        long start = _start + (block * BlockBytes);
        var bytes = _file.Read(start, block == LastBlock ? (int)(_end - start) : BlockBytes + OverlapBytes, false, cancellation);
        List<ulong> values = [];
        for (; LtxPageIndex.ReadVarint(bytes, out ulong value) is > 0 and var count; bytes = bytes[count..]) values.Add(value);
        if (bytes.Length >= LtxPageIndex.EntryBytesMax) throw LtxPageIndex.Mismatch();

        // A later block may begin within a number.
        var all = CollectionsMarshal.AsSpan(values);
        var entries = (block == 0 ? Group(all) : Group(all[1..]) ?? Group(all[2..]) ?? Group(all[3..])) ?? throw LtxPageIndex.Mismatch();
        var (first, end) = entries is [] ? (LtxHeader.Bytes, LtxHeader.Bytes) : (entries[0].Offset, entries[^1].End);
        if ((block == 0 && first != LtxHeader.Bytes) || (block == LastBlock && end != _start - LtxFormat.PageHeaderBytes))
            throw LtxPageIndex.Mismatch();
        return _cache.Put(this, block, entries, entries.Length * Unsafe.SizeOf<LtxPageLocation>());
    }

    private LtxPageLocation[]? Group(ReadOnlySpan<ulong> values)
    {
        var entries = new LtxPageLocation[values.Length / 3];
        ulong bytesMax = (ulong)LtxPageFrame.BytesMax(_header.PageSize);
        for (int i = 0; i < entries.Length; i++, values = values[3..])
        {
            var (number, offset, bytes) = (values[0], values[1], values[2]);
            if (number == 0 || number > _header.Commit || offset >= (ulong)_start || bytes > bytesMax) return null;
            if (i > 0 && (number <= entries[i - 1].Number || (long)offset != entries[i - 1].End)) return null;
            entries[i] = new((uint)number, (int)bytes, (long)offset);
        }

        return entries;
    }
}
