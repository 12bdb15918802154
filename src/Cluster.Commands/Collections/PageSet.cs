using System.Runtime.InteropServices;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Collections;

/// <summary>The bytes of one page while a command runs. An empty page is not stored.</summary>
internal sealed class Page : ByteBuffer
{
    public uint Number { get; set; }

    public bool IsDirty { get; set; }

    public bool IsStored { get; set; }

    /// <summary>Grows with each change, so that what was derived from its bytes can be kept.</summary>
    public int Version { get; set; }

    /// <summary>For a branch: the entry that the last search has found, and from which the next may begin. A change resets it.</summary>
    public (int Index, int Offset) Found { get; set; }
}

/// <summary>
/// The pages of one open collection: those that the command has read or changed, and the allocation of their numbers.
/// A free number is one that no key has. At most half of the numbers below the limit are taken, so a few random tries find one.
/// </summary>
internal sealed class PageSet(Keyspace keys, Collection collection)
{
    private const int CleanPagesMax = 1024;

    /// <summary>Enough for most runs.</summary>
    private const int SparePagesMax = 1024;

    /// <summary>A spare page keeps its memory if that is no more than a branch usually needs.</summary>
    private const int SpareBytesMax = 2048;

    /// <summary>The paths to both ends of a few trees.</summary>
    private const int SettledPagesMax = 32;

    private readonly List<Page> _pages = [];

    /// <summary>The numbers of those pages, in their order.</summary>
    private KeyList<uint> _numbers = new();

    private PageOwner _owner;
    private uint _limit;
    private uint _allocated;
    private uint _freed;
    private int _dirty;

    /// <summary>The buckets of the hash table; 0 while it lies in the head.</summary>
    public uint Buckets { get; set; }

    public bool HasAny => _allocated > 0 || Buckets > 0;

    public bool IsChanged => collection.IsChanged;

    /// <summary>The command has asked for a value that has a page of its own.</summary>
    public bool ReadsValues { get; set; }

    /// <summary>By this command.</summary>
    public uint Freed => _freed;

    public PageRange Range => new(_owner, _limit, Buckets);

    public PageKey KeyOf(uint number) => new(_owner, number);

    /// <summary>A page that may be absent, and is empty then.</summary>
    public Page GetOrEmpty(uint number)
    {
        keys.Spend();
        if (Find(number) is { } page) return page;
        page = Add(number);
        page.IsStored = !_owner.IsNone && keys.Staged.TryRead(new PageKey(_owner, number).Span, page);
        return page;
    }

    public Page Get(uint number) => GetOrEmpty(number) is { Length: > 0 } page
        ? page
        : throw new InvalidDataException($"page {number} of collection {_owner} is missing");

    /// <summary>Must follow every change of a page, or of a part in the head (null).</summary>
    public void Changed(Page? page)
    {
        collection.IsChanged = true;
        if (page is null) return;
        (page.Version, page.Found) = (page.Version + 1, default);
        if (page.IsDirty) return;
        page.IsDirty = true;
        _dirty++;
    }

    /// <summary>A new page, which the caller must fill.</summary>
    public Page Allocate()
    {
        // Numbers that were freed by this command are still in the list.
        while (_limit < 2L * (_allocated + _freed + 1)) _limit = Math.Max(2, 2 * _limit);
        if (_limit > PageRange.CountsFlag)
            throw new CommandLimitException($"ERR the collection is too large: it has at most {PageRange.CountsFlag} pages");
        uint number;
        do number = (uint)keys.Random.Next((int)_limit);
        while (Find(number) is not null || (!_owner.IsNone && keys.Staged.Find(new PageKey(_owner, number).Span).Exists));
        _allocated++;
        var page = Add(number);
        Changed(page);
        return page;
    }

    /// <summary>Deletes an allocated page without reading it.</summary>
    public void Free(uint number)
    {
        if (Find(number) is not { } page) (page = Add(number)).IsStored = true;
        page.Clear();
        Changed(page);
        _allocated--;
        _freed++;
    }

    /// <summary>
    /// Forgets unchanged pages if there are many. Call it only before an operation takes the pages that it will change.
    /// They are not reused, so spans into them stay valid.
    /// </summary>
    public void Trim()
    {
        if (_pages.Count >= CleanPagesMax + 2 * _dirty) Forget(static page => !page.IsDirty);
    }

    public void Load(ReadOnlySpan<byte> head, ref int at)
    {
        (_owner, _limit, Buckets) = PageRange.Read(head[at..]);
        at += PageRange.Bytes;
        _allocated = (uint)Varint.Read(head, ref at);
    }

    public void Save(ByteBuffer head)
    {
        Range.Write(head.Reserve(PageRange.Bytes));
        head.AppendVarint(_allocated);
    }

    /// <summary>Stages the changed pages.</summary>
    public void Flush()
    {
        if (_dirty == 0) return;
        if (_owner.IsNone && HasAny) _owner = keys.Staged.NewOwner();
        foreach (var page in CollectionsMarshal.AsSpan(_pages))
        {
            if (!page.IsDirty) continue;
            if (page.Length > 0) keys.Staged.Put(new PageKey(_owner, page.Number).Span, page.Span);
            else if (page.IsStored) keys.Staged.Delete(new PageKey(_owner, page.Number).Span);
        }
    }

    /// <summary>After <see cref="Flush"/>: treats its pages as just read. Returns false if they are many or large.</summary>
    public bool TrySettle()
    {
        if (_pages.Count > SettledPagesMax) return false;
        foreach (var page in CollectionsMarshal.AsSpan(_pages))
        {
            if (page.Capacity > SpareBytesMax) return false;
            (page.IsDirty, page.IsStored) = (false, true);
        }

        Forget(static page => page.Length == 0);
        (_dirty, _freed) = (0, 0);
        return true;
    }

    /// <summary>The pages are reused, so nothing may refer to them.</summary>
    public void Reset()
    {
        (_owner, _limit, _allocated, Buckets, _dirty, _freed) = (default, 0, 0, 0, 0, 0);
        ReadsValues = false;
        if (_pages.Count == 0) return;
        foreach (var page in CollectionsMarshal.AsSpan(_pages))
        {
            if (keys.SparePages.Count == SparePagesMax) break;
            page.Reset(SpareBytesMax);
            keys.SparePages.Push(page);
        }

        _pages.Clear();
        if (_numbers.Capacity > 2 * SparePagesMax) (_numbers, _pages.Capacity) = (new(), 0);
        else _numbers.Clear();
    }

    /// <summary>Null unless the command has read or changed the page.</summary>
    public Page? Find(uint number) => _numbers.IndexOf(number) is >= 0 and var index ? _pages[index] : null;

    private void Forget(Predicate<Page> which)
    {
        if (_pages.RemoveAll(which) == 0) return;
        _numbers.Clear();
        foreach (var page in _pages) _numbers.Add(page.Number);
    }

    private Page Add(uint number)
    {
        var page = keys.SparePages.TryPop(out var spare) ? spare : new Page();
        (page.Number, page.IsDirty, page.IsStored, page.Found) = (number, false, false, default);
        _numbers.Add(number);
        _pages.Add(page);
        return page;
    }
}
