namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// The order of an undo's writes. A document can get its earlier unique key only after the one that holds it now has given it up.
/// Documents that have swapped keys wait for each other, so they must be written together.
/// </summary>
internal sealed class KeyHandover
{
    private readonly Dictionary<TouchedDocument, List<TouchedDocument>> _waitersOf = [], _holdersOf = [];

    public KeyHandover(List<TouchedDocument> documents)
    {
        var held = documents.Where(one => one.FoundVersion is not null)
            .SelectMany(one => one.After!.UniqueKeys, (one, key) => (Holder: one, Key: key)).ToLookup(one => one.Key, one => one.Holder);
        foreach (var waiter in documents)
        {
            foreach (var holder in (waiter.Wanted?.UniqueKeys ?? []).SelectMany(key => held[key]).Where(one => one != waiter))
            {
                Link(_waitersOf, holder, waiter);
                Link(_holdersOf, waiter, holder);
            }
        }

        var waitsFor = _holdersOf.ToDictionary(one => one.Key, one => one.Value.Count);
        Singly = documents.FindAll(one => !waitsFor.ContainsKey(one));
        for (int next = 0; next < Singly.Count; next++)
        {
            foreach (var waiter in _waitersOf.GetValueOrDefault(Singly[next]) ?? [])
                if (--waitsFor[waiter] == 0) Singly.Add(waiter);
        }

        HashSet<TouchedDocument> left = [.. waitsFor.Where(one => one.Value > 0).Select(one => one.Key)];
        foreach (var document in documents)
            if (left.Remove(document)) Together.Add(GroupOf(document, left));
    }

    /// <summary>Each of these waits only for earlier ones.</summary>
    public List<TouchedDocument> Singly { get; }

    /// <summary>The rest, in groups that do not wait for each other.</summary>
    public List<List<TouchedDocument>> Together { get; } = [];

    private static void Link(Dictionary<TouchedDocument, List<TouchedDocument>> links, TouchedDocument from, TouchedDocument to)
    {
        if (!links.TryAdd(from, [to])) links[from].Add(to);
    }

    /// <summary>Takes all that are linked with the document out of the set.</summary>
    private List<TouchedDocument> GroupOf(TouchedDocument document, HashSet<TouchedDocument> left)
    {
        List<TouchedDocument> group = [document];
        for (int next = 0; next < group.Count; next++)
            group.AddRange(_holdersOf[group[next]].Concat(_waitersOf.GetValueOrDefault(group[next]) ?? []).Where(left.Remove));
        return group;
    }
}
