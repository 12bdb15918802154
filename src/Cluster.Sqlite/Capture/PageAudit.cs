using System.Buffers;
using System.Collections;

namespace Cluster.Sqlite.Capture;

/// <summary>The pages of a database file that must be as they were captured, for as long as a read transaction is open.</summary>
/// <param name="Count">The pages from 1 to this one, without those that have a frame in the given range of the WAL.</param>
internal readonly record struct SettledPages(DatabaseFile File, uint Count, uint AfterFrame, uint LastFrame);

/// <summary>Compares a database file with the checksums of the captured pages. It finds the changes that are in no frame.</summary>
internal sealed class PageAudit(PageChecksums checksums, int pageSize, TimeProvider time)
{
    private const int BytesPerSecond = 4 << 20;
    private const int StepBytesMin = 1 << 20;
    private const int StepBytesMax = 16 << 20;

    private double _allowance = StepBytesMax;
    private long _allowedAt = time.GetTimestamp();
    private DateTime _modifiedAt;
    private uint _next = 1;
    private uint _unchecked;

    public bool IsUnfinished => _unchecked > 0;

    public bool MatchesAll(SettledPages pages) => Matches(pages, 1, pages.Count);

    /// <summary>Goes round the file at a limited rate, until it has seen every page since the file was last modified.</summary>
    public bool MatchesNext(SettledPages pages, DateTime modifiedAt)
    {
        if (modifiedAt != _modifiedAt) (_modifiedAt, _unchecked) = (modifiedAt, pages.Count);
        _unchecked = Math.Min(_unchecked, pages.Count);
        _allowance = Math.Min(StepBytesMax, _allowance + (time.GetElapsedTime(_allowedAt).TotalSeconds * BytesPerSecond));
        _allowedAt = time.GetTimestamp();
        while (_unchecked > 0 && _allowance >= StepBytesMin)
        {
            if (_next > pages.Count) _next = 1;
            uint count = Math.Min(Math.Min(_unchecked, pages.Count - _next + 1), (uint)(_allowance / pageSize));
            if (!Matches(pages, _next, count)) return false;
            (_next, _unchecked, _allowance) = (_next + count, _unchecked - count, _allowance - (count * pageSize));
        }

        return true;
    }

    private bool Matches(SettledPages pages, uint first, uint count)
    {
        var skipped = new BitArray((int)count);
        Skip(LtxFormat.LockPage(pageSize));
        for (uint frame = pages.LastFrame; frame > pages.AfterFrame; frame--) Skip(pages.File.Index.PageOf(frame));

        byte[] buffer = ArrayPool<byte>.Shared.Rent(DatabaseFile.ReadBytesMax);
        bool matches = true;
        for (int i = 0; matches && i < count; i++)
        {
            int offset = i % (DatabaseFile.ReadBytesMax / pageSize) * pageSize;
            if (offset == 0) pages.File.Read(buffer.AsSpan(0, DatabaseFile.ReadBytesMax), (first - 1L + i) * pageSize);
            matches = skipped[i] || checksums.Matches(first + (uint)i, buffer.AsSpan(offset, pageSize));
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return matches;

        void Skip(uint page)
        {
            if (page >= first && page - first < count) skipped[(int)(page - first)] = true;
        }
    }
}
