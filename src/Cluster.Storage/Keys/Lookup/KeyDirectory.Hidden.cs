using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Keys;

// System keys, pages and garbage markers each live in a directory of their own, which counts, scans and expiry do not reach.
// So do the keys of each space but 0, which are counted and scanned there. Clear spares the system keys.
public sealed partial class KeyDirectory
{
    private volatile KeyDirectory? _system;
    private volatile KeyDirectory? _pages;
    private volatile KeyDirectory? _markers;
    private volatile KeyDirectory?[]? _bySpace;
    private volatile KeyDirectory[] _spaces;

    /// <summary>This directory, and those of the other spaces that ever had a key, in the order of their numbers. Any thread.</summary>
    internal ReadOnlySpan<KeyDirectory> Spaces => _spaces;

    /// <summary>The space whose keys it holds.</summary>
    internal int Number { get; private init; }

    /// <summary>The number of pages. Any thread.</summary>
    public long PageCount => _pages?.Count ?? 0;

    /// <summary>Null if there never was one.</summary>
    internal KeyDirectory? SystemKeys => _system;

    /// <summary>Null if there never was a page.</summary>
    internal KeyDirectory? Pages => _pages;

    /// <summary>The garbage markers; null if there never was one.</summary>
    internal KeyDirectory? Markers => _markers;

    private bool HoldsHiddenKeys { get; init; }

    private bool HoldsSystemKeys { get; init; }

    /// <summary>The directory of space 0 looks after their memory.</summary>
    private KeyDirectory? Owners => HoldsHiddenKeys || Number != 0 ? null : Live?.Owners;

    private long HiddenBytes =>
        (_system?.AllocatedBytes ?? 0) + (_pages?.AllocatedBytes ?? 0) + (_markers?.AllocatedBytes ?? 0) + (Owners?.AllocatedBytes ?? 0);

    /// <summary>Null if the space never had a key. Any thread.</summary>
    internal KeyDirectory? Space(int number) => number == 0 ? this : _bySpace?[number];

    /// <summary>Adds up a figure of the spaces other than 0.</summary>
    internal long SumOfSpaces(Func<KeyDirectory, long> figure)
    {
        long sum = 0;
        foreach (var space in Spaces[1..])
            sum += figure(space);
        return sum;
    }

    /// <summary>The locations of all keys, hidden ones too, with the guarantees of <see cref="Scan"/>. Any thread.</summary>
    internal IEnumerable<ValueLocation> AllLocations()
    {
        var found = new List<ValueLocation>();
        foreach (var directory in _spaces.Concat([_system, _pages, _markers]).OfType<KeyDirectory>())
        {
            ulong cursor = 0;
            do
            {
                found.Clear();
                cursor = directory.Scan(cursor, count: 1024, found);
                foreach (var location in found)
                    yield return location;
            }
            while (cursor != 0);
        }
    }

    private bool IsDelegated(in KeyHash hash) => hash.IsHidden ? !HoldsHiddenKeys : hash.Space != Number;

    /// <summary>For a delegated key. Null if no key of its kind was stored yet.</summary>
    private KeyDirectory? DirectoryOf(in KeyHash hash) =>
        !hash.IsHidden ? Space(hash.Space) : hash.IsSystem ? _system : hash.IsMarker ? _markers : _pages;

    /// <summary>Writer only.</summary>
    private KeyDirectory OpenDirectoryOf(in KeyHash hash)
    {
        if (DirectoryOf(hash) is { } known)
            return known;
        if (!hash.IsHidden)
        {
            var space = new KeyDirectory(_epochs) { Usage = Usage, Live = Live, Access = Access, Number = hash.Space };
            _spaces = [.. _spaces.Append(space).OrderBy(static one => one.Number)];
            Volatile.Write(ref (_bySpace ??= new KeyDirectory?[SpaceKeys.Spaces])[hash.Space], space);
            return space;
        }

        var created = new KeyDirectory(_epochs) { Usage = Usage, Live = Live, HoldsHiddenKeys = true, HoldsSystemKeys = hash.IsSystem };
        return hash.IsSystem ? _system = created : hash.IsMarker ? _markers = created : _pages = created;
    }
}
