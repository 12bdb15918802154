namespace Cluster.Storage.Keys;

// System keys, pages and garbage markers each live in a directory of their own, which counts, scans and expiry do not reach.
// Clear spares the system keys.
public sealed partial class KeyDirectory
{
    private volatile KeyDirectory? _system;
    private volatile KeyDirectory? _pages;
    private volatile KeyDirectory? _markers;

    /// <summary>The number of pages. Any thread.</summary>
    public long PageCount => _pages?.Count ?? 0;

    /// <summary>The garbage markers; null if there never was one.</summary>
    internal KeyDirectory? Markers => _markers;

    private bool HoldsHiddenKeys { get; init; }

    private bool HoldsSystemKeys { get; init; }

    private long HiddenBytes => (_system?.AllocatedBytes ?? 0) + (_pages?.AllocatedBytes ?? 0) + (_markers?.AllocatedBytes ?? 0);

    private bool IsDelegated(in KeyHash hash) => hash.IsHidden && !HoldsHiddenKeys;

    /// <summary>For a delegated key. Null if no key of its kind was stored yet.</summary>
    private KeyDirectory? DirectoryOf(in KeyHash hash) => hash.IsSystem ? _system : hash.IsMarker ? _markers : _pages;

    /// <summary>Writer only.</summary>
    private KeyDirectory OpenDirectoryOf(in KeyHash hash)
    {
        if (DirectoryOf(hash) is { } known)
            return known;
        var created = new KeyDirectory(_epochs) { Usage = Usage, HoldsHiddenKeys = true, HoldsSystemKeys = hash.IsSystem };
        return hash.IsSystem ? _system = created : hash.IsMarker ? _markers = created : _pages = created;
    }
}
