using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;

namespace Cluster.Storage.Keys;

public sealed unsafe partial class KeyDirectory
{
    /// <summary>Live bytes per file; null if they are not tracked.</summary>
    internal FileUsage? Usage { get; init; }

    /// <summary>
    /// Points a key at the copy that a merge made of its value. Returns false, changing nothing, if the key no longer points into the
    /// merge's sources because it was overwritten or deleted. Writer only.
    /// </summary>
    internal bool Move(in KeyHash hash, MergeSources sources, ValueLocation to, out ValueLocation from)
    {
        from = default;
        if (IsDelegated(hash))
            return OpenDirectoryOf(hash).Move(hash, sources, to, out from);
        var table = Table();
        var page = (KeyPage*)KeyTable.Slot(table, LinearAddress.Bucket(hash.Low, KeyTable.Buckets(table)));
        var index = page == null ? -1 : KeyPage.IndexOf(page, hash);
        if (index < 0)
            return false;
        from = KeyPage.Entry(page, index)->Location;
        if (!sources.Holds(from.File))
            return false;
        KeyPage.SetLocation(page, index, to);
        Usage?.Move(from, to, HoldsSystemKeys);
        return true;
    }
}
