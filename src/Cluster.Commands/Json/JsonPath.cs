namespace Cluster.Commands.Json;

/// <summary>Chooses among the members or elements of one value.</summary>
internal abstract record Selector
{
    /// <param name="Text">As it stands between the quotes in canonical text.</param>
    public sealed record Name(ReadOnlyMemory<byte> Text) : Selector;

    /// <param name="At">A negative one counts from the end.</param>
    public sealed record Index(long At) : Selector;

    /// <param name="Step">At least 1.</param>
    public sealed record Slice(long Start, long End, long Step) : Selector;

    /// <param name="Filter">Null for all.</param>
    public sealed record Where(PathFilter? Filter) : Selector;
}

/// <param name="Descends">It applies to the value and to all values within it.</param>
internal readonly record struct PathStep(bool Descends, Selector[] Selectors);

/// <summary>A path into a document, in either syntax.</summary>
/// <param name="isLegacy">It does not begin with `$`. Its commands reply with one result or an error, and not with an array.</param>
internal sealed class JsonPath(List<PathStep> steps, bool isLegacy)
{
    /// <summary>What a command without a path uses.</summary>
    public static readonly JsonPath LegacyRoot = new([], isLegacy: true);

    /// <summary>The memory of more matches is counted, at about this many bytes each besides their text.</summary>
    private const int UncountedMax = 64, PlaceBytes = 96;

    /// <summary>A match with more name and text is always counted.</summary>
    private const int UncountedBytesMax = 4096;

    public bool IsLegacy => isLegacy;

    public bool IsRoot => steps.Count == 0;

    /// <summary>It has only single names and indexes.</summary>
    public bool IsStatic => steps.TrueForAll(static step => step is { Descends: false, Selectors: [Selector.Name or Selector.Index] });

    /// <summary>A step has several selectors.</summary>
    public bool HasUnion => steps.Exists(static step => step.Selectors.Length > 1);

    public bool HasFilter => steps.Exists(static step => step.Selectors.Any(static one => one is Selector.Where { Filter: not null }));

    /// <summary>For a static path other than the root.</summary>
    public Selector Last => steps[^1].Selectors[0];

    /// <summary>The matches, each value before those within it.</summary>
    /// <param name="withoutLast">Leaves out that many steps.</param>
    public List<JsonPlace> Select(StoredJson document, JsonPlace start, int withoutLast = 0)
    {
        List<JsonPlace> found = [start];
        for (int i = 0; i < steps.Count - withoutLast && found.Count > 0; i++)
        {
            var from = found;
            found = [];
            foreach (var place in from)
            {
                if (steps[i].Descends) Descend(document, place, steps[i].Selectors, found);
                else Apply(document, place, steps[i].Selectors, found);
            }
        }

        return found;
    }

    /// <summary>Not recursive, because a filter may begin such a walk at any depth of another.</summary>
    private static void Descend(StoredJson document, JsonPlace top, Selector[] selectors, List<JsonPlace> found)
    {
        Stack<IEnumerator<JsonPlace>> levels = [];
        levels.Push(Enumerable.Repeat(top, 1).GetEnumerator());
        while (levels.TryPeek(out var level))
        {
            if (!level.MoveNext()) levels.Pop().Dispose();
            else if (level.Current.Kind >= JsonKind.Array)
            {
                Apply(document, level.Current, selectors, found);
                levels.Push(document.Children(level.Current).GetEnumerator());
            }
        }
    }

    private static void Apply(StoredJson document, JsonPlace place, Selector[] selectors, List<JsonPlace> found)
    {
        foreach (var selector in selectors)
        {
            document.Keys.Spend();
            switch (selector)
            {
                case Selector.Name name:
                    Add(document, document.Member(place, name.Text), found);
                    break;
                case Selector.Index index:
                    Add(document, document.Element(place, index.At), found);
                    break;
                case Selector.Slice slice when place.Kind == JsonKind.Array:
                    long length = document.LengthOf(place), first = Within(length, slice.Start);
                    foreach (var element in document.Children(place, first, Within(length, slice.End) - first))
                        if ((element.Index - first) % slice.Step == 0) Add(document, element, found);
                    break;
                case Selector.Where where:
                    foreach (var child in document.Children(place))
                        if (where.Filter?.Passes(document, child) != false) Add(document, child, found);
                    break;
            }
        }
    }

    private static long Within(long length, long index) => Math.Clamp(index < 0 ? length + index : index, 0, length);

    private static void Add(StoredJson document, JsonPlace? place, List<JsonPlace> found)
    {
        if (place is null) return;
        int bytes = place.Name.Length + place.Stored.Length;
        if (found.Count >= UncountedMax || bytes > UncountedBytesMax) document.Keys.NoteEntry(PlaceBytes + bytes);
        found.Add(place);
    }
}
