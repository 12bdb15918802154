using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pending;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>Looks up keys that have no pending change, and so are the same in the committed and the newest state. Any thread.</summary>
/// <remarks>
/// S40: the caller reads the commit LSN, then the keys, then <see cref="RecentChanges"/>. The directory held every record up to that LSN.
/// If no later record changes the keys, they were all as found at that LSN, and were still the newest when the lookup ended.
/// </remarks>
internal sealed class SettledKeys(KeyState state)
{
    /// <summary>Returns false if one of the keys may have changed after <paramref name="commit"/>, or may be about to.</summary>
    /// <param name="commit">The store's commit LSN, read before the spaces of these keys were.</param>
    /// <exception cref="ObjectDisposedException">The store is closed.</exception>
    public bool TryFind(Lsn commit, ReadOnlySpan<KeyHash> hashes, Span<KeyLookup> found)
    {
        state.Directory.FindAll(hashes, found);
        return AreUnchanged(commit, hashes);
    }

    /// <summary>For a key or one of its pages. Changes of pages are not noted, but each comes with one of their head (C18).</summary>
    public bool TryFindPart(Lsn commit, in KeyHash head, in KeyHash part, out KeyLookup found)
    {
        found = default;
        state.Directory.FindAll(new(in part), new(ref found));
        return AreUnchanged(commit, new(in head));
    }

    /// <summary>Call it before the values of a few keys are read.</summary>
    public void PrefetchValues(ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<KeyLookup> found)
    {
        if (hashes.Length > 1)
            state.Cache?.Prefetch(state.NumberInCache, hashes, found);
    }

    private bool AreUnchanged(Lsn commit, ReadOnlySpan<KeyHash> hashes)
    {
        Volatile.ReadBarrier();
        return !state.Overlay.Recent.AnyAfter(commit, hashes);
    }
}
