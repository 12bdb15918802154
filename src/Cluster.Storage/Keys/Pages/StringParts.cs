namespace Cluster.Storage.Keys.Pages;

/// <summary>Bytes of a page from <paramref name="Offset"/> on, which belong at <paramref name="At"/> of the range that is read.</summary>
internal readonly record struct StringPart(PageKey Page, int Offset, int At, int Length);

/// <summary>See <see cref="StringHead.PartsOf"/>.</summary>
internal struct StringParts<T>(StringHead head, int start, int end, T pages, Func<T, PageKey, int> lengthOf)
{
    private int _done;

    public StringPart Current { get; private set; }

    public readonly StringParts<T> GetEnumerator() => this;

    public bool MoveNext()
    {
        while (start + _done < end)
        {
            int from = start + _done, page = from >> head.PageBits, pageStart = page << head.PageBits, next;
            if (page < head.PatchesEnd && lengthOf(pages, head.Patch(page)) is > 0 and var length)
            {
                next = pageStart + (1 << head.PageBits);
                Current = new(head.Patch(page), from - pageStart, _done, Math.Min(end, pageStart + length) - from);
            }
            else
            {
                next = NextPatchAfter(page);
                Current = new(head.Base, from, _done, Math.Min(next, head.BaseBytes) - from);
            }

            _done = next - start;
            if (Current.Length > 0)
                return true;
        }

        return false;
    }

    /// <summary>Its offset, or the end of the range.</summary>
    private readonly int NextPatchAfter(int page)
    {
        while (++page < head.PatchesEnd && page << head.PageBits < end)
        {
            if (lengthOf(pages, head.Patch(page)) > 0)
                return page << head.PageBits;
        }

        return end;
    }
}
