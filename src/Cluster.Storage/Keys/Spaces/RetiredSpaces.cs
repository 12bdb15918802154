using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Storage.Keys.Spaces;

/// <summary>
/// The abandoned spaces whose keys are dropped without deletes, because some of their names are lost (docs/design/databases.md).
/// Invariant (C55): keys are dropped only after the retirement has committed, and no database gets that space before the next flush of the
/// whole shard. So no client sees the puts that are left in files. For the store's owner.
/// </summary>
internal sealed class RetiredSpaces(KeyState state)
{
    /// <summary>The lower numbers are for the entries of the table.</summary>
    private const int FirstPage = 256;

    private const int KeysPerCall = 1024;

    private uint _position;

    /// <summary>The page that retires the space. It is empty, so no reader of the log takes it for a <see cref="DatabaseEntry"/>.</summary>
    public static PageKey KeyOf(int space) => new(DatabaseEntry.Owner, (uint)(FirstPage + space));

    /// <summary>Includes pending records.</summary>
    public bool Contains(int space) => state.Find(PageKey.Hash(KeyOf(space).Span)).Found;

    /// <summary>Removes a bounded number of their keys from the directory. Returns false if none was left.</summary>
    public bool DropSomeKeys()
    {
        foreach (var directory in state.Directory.Spaces)
        {
            if (directory.Count == 0 || !state.FindCommitted(PageKey.Hash(KeyOf(directory.Number).Span)).Found)
                continue;
            List<ScannedKey> keys = [];
            var end = directory.ScanPositions(_position, KeysPerCall, step: 1, pending: null, keys);
            _position = (uint)(end % ScannedKey.EndPosition);
            foreach (var key in keys)
                directory.Remove(key.Hash);
            return true;
        }

        return false;
    }

    /// <summary>
    /// For a store that opens. Dropped keys have no tombstones, so its files may have brought back older values. Such a head may name pages
    /// that another key owns by now, so no sweep may see it.
    /// </summary>
    public void DropAllKeys()
    {
        while (DropSomeKeys())
        {
        }
    }
}
