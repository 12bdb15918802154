using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Counts the total and live value bytes of each file, which shows what a merge would reclaim. The directory updates it on every change, so
/// recovery rebuilds it as a side effect. Other threads may read slightly stale values.
/// </summary>
internal sealed class FileUsage
{
    // File numbers are never reused, so counters are kept in pages. A page is freed when all its files are gone.
    private const int PageBits = 10;
    private const int PageFiles = 1 << PageBits;

    /// <summary>More than the headers of a batch and a record, with the longest stamp.</summary>
    private const int FramingBytesMax = 512;

    private readonly Lock _gate = new();
    private Page?[] _log = [];
    private Page?[] _data = [];
    private long _live;
    private long _liveMax;

    public long AllLiveBytes => Volatile.Read(ref _live);

    /// <summary>The live values have lost a quarter of their largest size since the store opened. Any thread.</summary>
    public bool HasShrunk => Volatile.Read(ref _live) < Volatile.Read(ref _liveMax) / 4 * 3;

    public void Add(ValueLocation location, bool isSystem)
    {
        ref var counters = ref Of(location.File);
        counters.Values++;
        counters.Put += location.Length;
        counters.Live += location.Length;
        _liveMax = Math.Max(_liveMax, _live += location.Length);
        if (isSystem)
            counters.LiveSystem += location.Length;
    }

    /// <summary>The value there was overwritten or deleted.</summary>
    public void Drop(ValueLocation location, bool isSystem)
    {
        ref var counters = ref Of(location.File);
        counters.Live -= location.Length;
        _live -= location.Length;
        if (isSystem)
            counters.LiveSystem -= location.Length;
    }

    public void Move(ValueLocation from, ValueLocation to, bool isSystem)
    {
        Drop(from, isSystem);
        Add(to, isSystem);
    }

    /// <summary>Only the values of system keys stay live.</summary>
    public void DropAll()
    {
        _live = 0;
        foreach (var pages in new[] { _log, _data })
        {
            foreach (var page in pages)
            {
                for (var i = 0; page is not null && i < PageFiles; i++)
                    _live += page.Counters[i].Live = page.Counters[i].LiveSystem;
            }
        }
    }

    /// <summary>The fraction of a file's value bytes that is live; 0 for a file without values. Any thread.</summary>
    public double LiveShare(uint file) => Read(file).Share;

    /// <summary>Estimates the bytes of the records with live values. Records without values, such as deletes, are garbage.</summary>
    public double LiveBytes(Segment segment)
    {
        var (share, put, values) = Read((uint)segment.Number);
        var (written, records) = (segment.WrittenBytes, Math.Max(1, segment.Last.Value - segment.First.Value + 1));
        var framing = Math.Clamp((double)(written - put) / records, 0, FramingBytesMax);
        return share * Math.Min(written, put + (Math.Min(values, records) * framing));
    }

    /// <summary>The file is gone, and no key of the directory points to it. Any thread.</summary>
    public void Forget(uint file)
    {
        lock (_gate)
        {
            var pages = IsData(file) ? _data : _log;
            var index = (int)(file & ~DataFile.NumberFlag);
            var at = index >> PageBits;
            if (at < pages.Length - 1 && pages[at] is { } page && ++page.Forgotten >= PageFiles - (at == 0 ? 1 : 0))
                Volatile.Write(ref pages[at], null);
        }
    }

    private static bool IsData(uint file) => (file & DataFile.NumberFlag) != 0;

    private (double Share, long Put, long Values) Read(uint file)
    {
        var pages = Volatile.Read(ref IsData(file) ? ref _data : ref _log);
        var index = (int)(file & ~DataFile.NumberFlag);
        if (index >> PageBits >= pages.Length || Volatile.Read(ref pages[index >> PageBits]) is not { } page)
            return default;
        ref var counters = ref page.Counters[index & (PageFiles - 1)];
        var put = Volatile.Read(ref counters.Put);
        var share = put <= 0 ? 0 : Math.Clamp((double)Volatile.Read(ref counters.Live) / put, 0, 1);
        return (share, put, Volatile.Read(ref counters.Values));
    }

    private ref Counter Of(uint file)
    {
        var pages = IsData(file) ? _data : _log;
        var index = (int)(file & ~DataFile.NumberFlag);
        if (index >> PageBits < pages.Length && pages[index >> PageBits] is { } page)
            return ref page.Counters[index & (PageFiles - 1)];
        return ref Grow(file, index >> PageBits).Counters[index & (PageFiles - 1)];
    }

    private Page Grow(uint file, int at)
    {
        lock (_gate)
        {
            ref var pages = ref IsData(file) ? ref _data : ref _log;
            if (at >= pages.Length)
            {
                var larger = new Page?[at + 1];
                pages.CopyTo(larger, 0);
                Volatile.Write(ref pages, larger);
            }

            return pages[at] ??= new Page();
        }
    }

    private struct Counter
    {
        public long Values;
        public long Put;
        public long Live;
        public long LiveSystem;
    }

    private sealed class Page
    {
        public readonly Counter[] Counters = new Counter[PageFiles];
        public int Forgotten;
    }
}
