using Cluster.Commands.Notes;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Shards.Slots.Changes;

/// <summary>
/// Spells what one record does to large strings, from the pages that it holds (docs/design/feed.md#large-strings).
/// Invariant: a string whose owner the record has made lies wholly in the record. A consumer has all other pages of any other.
/// </summary>
/// <param name="newest">The last owner that the record has made, from its note.</param>
internal sealed class PagedStringChanges(PageOwner newest)
{
    /// <summary>The values of each string's pages, as ranges of the record's payload.</summary>
    private readonly Dictionary<PageOwner, List<(PageKey Key, Range Value)>> _pages = [];

    /// <summary>Reads the record once.</summary>
    public static PagedStringChanges Of(ReadOnlySpan<byte> payload, PageOwner newest)
    {
        var changes = new PagedStringChanges(newest);
        for (var rest = payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            bool isHead = operation is { Kind: KeyOperationKind.Put, Tag: StringHead.Tag };
            if (isHead) changes._pages[StringHead.Read(operation.Value).Owner] = [];
        }

        for (var rest = payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (operation.Kind != KeyOperationKind.Put || !PageKey.Is(operation.Key) || PageKey.IsMarker(operation.Key)) continue;
            var key = PageKey.Read(operation.Key);
            if (changes._pages.TryGetValue(key.Owner, out var pages) && payload.Overlaps(operation.Value, out int at))
                pages.Add((key, at..(at + operation.Value.Length)));
        }

        return changes;
    }

    /// <summary>The key of the items must be selected.</summary>
    public void Add(NoteWriter to, ReadOnlySpan<byte> payload, StringHead head)
    {
        var pages = _pages[head.Owner];
        bool isNew = RecordNote.IsNew(head.Owner, newest);
        int end = 0;
        if (isNew)
        {
            var text = payload[pages.Find(static page => StringHead.PatchOf(page.Key) is null).Value];
            to.Begin(NoteCode.Set).Add(text);
            end = text.Length;
        }

        foreach (var (key, value) in pages)
        {
            if (StringHead.PatchOf(key) is not { } number) continue;
            int offset = number << head.PageBits;
            to.Begin(NoteCode.SetRange).Add(offset).Add(payload[value]);
            end = Math.Max(end, offset + payload[value].Length);
        }

        if (isNew && end < head.Length) to.Begin(NoteCode.SetRange).Add(head.Length - 1).Add([0]);
    }
}
