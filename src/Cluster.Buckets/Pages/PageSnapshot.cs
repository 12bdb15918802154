using System.Runtime.ExceptionServices;
using Cluster.Platform;
using Cluster.Storage;

namespace Cluster.Buckets.Pages;

/// <summary>One committed state, for one reader. It keeps the pages that later commits replace, so it delays no checkpoint.</summary>
internal sealed class PageSnapshot(Pager pager, BucketState state) : IPageReader, IDisposable
{
    private const int PagesInMemoryMax = 1024;

    private Dictionary<int, (byte[]? Bytes, long Offset)>? _preserved;
    private FileStream? _overflow;
    private ExceptionDispatchInfo? _failure;

    public BucketState State => state;

    public int PageCount => state.PageCount;

    public Page Read(int id, byte[]? scratch = null) => (uint)id < (uint)PageCount
        ? pager.Read(id, scratch, this)
        : throw BucketException.Corrupt($"{pager.Path} refers to page {id}, but has {PageCount} pages");

    public Page ReadUncached(int id, Page target) => pager.ReadUncached(id, target, this);

    public bool DescendsFrom(CommitId commit) => commit == default || (PageCount > 0 && new MetaPage(Read(0)).DescendsFrom(commit));

    /// <summary>A failure goes to this snapshot's reader, because the commit has already happened.</summary>
    public void Preserve(IEnumerable<int> ids, Func<int, Page> read)
    {
        if (_failure is not null) return;
        _preserved ??= [];
        try
        {
            foreach (int id in ids)
            {
                if (id >= PageCount || _preserved.ContainsKey(id)) continue;
                byte[] bytes = read(id).Bytes;
                long offset = pager.IsInMemory ? -1 : (long)(_preserved.Count - PagesInMemoryMax) * Page.Size;
                if (offset >= 0) RandomAccess.Write((_overflow ??= ScratchFile.Create(pager.Folder)).SafeFileHandle, bytes, offset);
                _preserved[id] = (offset < 0 ? bytes : null, offset);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException or BucketException)
        {
            _failure = ExceptionDispatchInfo.Capture(e);
        }
    }

    public Page? FindPreserved(int id)
    {
        _failure?.Throw();
        if (_preserved is null || !_preserved.TryGetValue(id, out var place)) return null;
        if (place.Bytes is not null) return new Page(place.Bytes);
        var page = Page.Uninitialized();
        return RandomAccess.Read(_overflow!.SafeFileHandle, page.Bytes, place.Offset) == Page.Size && page.IsIntact(id)
            ? page
            : throw BucketException.Corrupt($"the temporary copy of page {id} of {pager.Path} is damaged");
    }

    public void Dispose()
    {
        pager.Release(this);
        _overflow?.Dispose();
    }
}
