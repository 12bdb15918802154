using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Simulation.World;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Simulation.Checks;

/// <summary>C18: after each committed record, every page belongs to one head or one garbage marker.</summary>
internal sealed class PageChecker(SimulatedWorld world)
{
    private readonly Dictionary<int, PageRange> _heads = [];
    private readonly Dictionary<PageOwner, int> _pageCounts = [];
    private readonly HashSet<(PageOwner, uint)> _pages = [];
    private readonly HashSet<PageOwner> _marked = [];

    public void Committed(SeenRecord record)
    {
        if (record.Kind == RecordKind.FlushKeys)
        {
            _heads.Clear();
            _pageCounts.Clear();
            _pages.Clear();
            _marked.Clear();
        }

        if (record.Pages.Count == 0 && _heads.Count == 0 && record.Mark is null)
            return;
        // A copy is whole only at its end.
        HashSet<PageOwner> touched = record.Mark?.Phase == MovePhase.Ready
            ? [.. _pageCounts.Keys, .. _heads.Values.Select(head => head.Owner)]
            : [];
        foreach (var change in record.Changes.Concat(record.Numbered.Select(static key => key.Change)))
        {
            if (_heads.Remove(change.Key, out var old))
                touched.Add(old.Owner);
            if (KeyTags.HasPages(change.Tag))
                touched.Add((_heads[change.Key] = PageRange.OfHead(change.Value)).Owner);
            world.Coverage.HeadsWithTrash += KeyTags.HasPages(change.Tag) && Collection.HasTrash(change.Value) ? 1 : 0;
            var text = change.Tag == StringHead.Tag ? StringHead.Read(change.Value) : default;
            world.Coverage.StringsWithBase += Math.Sign(text.BaseBytes);
            world.Coverage.StringsWithPatches += Math.Sign(text.PatchesEnd);
        }

        foreach (var page in record.Pages)
        {
            // Long replies have the LSN 0.
            world.Coverage.LongReplies += page is { Owner.Lsn: 0, Value: not null } ? 1 : 0;
            if (page.Owner.Lsn == 0)
                continue;
            touched.Add(page.Owner);
            Apply(page);
        }

        foreach (var owner in record.Mark?.Phase == MovePhase.Filling ? [] : touched)
        {
            int holders = _heads.Values.Count(head => head.Owner == owner) + (_marked.Contains(owner) ? 1 : 0);
            int pages = _pageCounts.GetValueOrDefault(owner);
            if (holders > 1 || (!_marked.Contains(owner) && (holders == 0) != (pages == 0)))
                world.Fail($"after record {record.Lsn}, collection {owner} has {pages} pages and {holders} heads or markers");
        }
    }

    private void Apply(SeenPage page)
    {
        bool isPut = page.Value is not null;
        if (page.IsMarker)
        {
            _ = isPut ? _marked.Add(page.Owner) : _marked.Remove(page.Owner);
            world.Coverage.CollectionsSwept += isPut ? 0 : 1;
        }
        else if (isPut ? _pages.Add((page.Owner, page.Number)) : _pages.Remove((page.Owner, page.Number)))
        {
            _pageCounts[page.Owner] = _pageCounts.GetValueOrDefault(page.Owner) + (isPut ? 1 : -1);
            world.Coverage.Pages += isPut ? 1 : 0;
        }
    }
}
