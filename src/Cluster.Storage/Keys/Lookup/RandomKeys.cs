using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pending;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// Picks a key that has not expired. The work grows with the pending and the excluded keys, but not with those of the directory.
/// Without an overlay, any thread.
/// </summary>
/// <param name="directory">That of one space; null if it never had a key.</param>
/// <param name="pending">Null to pick among the committed keys.</param>
/// <param name="isExcluded">For keys that the caller has changed itself.</param>
internal sealed unsafe class RandomKeys(
    KeyDirectory? directory, PendingOverlay? pending, int space, long now, Random random, Predicate<KeyHash> isExcluded)
{
    /// <summary>The next live bucket favours those that follow a gap, so a few are tried blindly first.</summary>
    private const int BlindTries = 32;

    private readonly List<ScannedKey> _found = [];
    private int _steps;

    /// <summary>The buckets and keys that it has looked at.</summary>
    public int Steps => _steps;

    /// <summary>Null if there is none.</summary>
    public ScannedKey? Pick()
    {
        var committed = pending is { WholeShardLsn.IsNone: false } ? null : directory;
        long waiting = pending?.Operations ?? 0;
        var prefersPending = random.NextInt64(waiting + (committed?.Count ?? 0)) < waiting;
        var isFound = (prefersPending && TryPending()) || (committed is not null && TryCommitted(committed)) || TryPending();
        return isFound ? _found[random.Next(_found.Count)] : null;
    }

    private bool TryPending()
    {
        _steps += pending?.Operations ?? 0;
        pending?.CollectPuts(space, 0, ScannedKey.EndPosition, _found);
        return KeepsAny();
    }

    private bool TryCommitted(KeyDirectory committed)
    {
        using var guard = committed.Epochs.Enter();
        var table = committed.Table();
        var buckets = KeyTable.Buckets(table);
        long start = 0;
        for (var tries = 0; tries < BlindTries; tries++)
        {
            start = LinearAddress.Bucket((ulong)random.NextInt64(), buckets);
            if (TryBucket(table, start))
                return true;
        }

        return TryBetween(committed.Ends, table, start, buckets) || TryBetween(committed.Ends, table, 0, start);
    }

    private bool TryBetween(BucketEnds ends, KeyTable* table, long from, long end)
    {
        for (long bucket; (bucket = ends.NextLive(from, now, ref _steps)) != BucketEnds.None && bucket < end; from = bucket + 1)
        {
            if (TryBucket(table, bucket))
                return true;
        }

        return false;
    }

    private bool TryBucket(KeyTable* table, long bucket)
    {
        var page = (KeyPage*)Volatile.Read(ref KeyTable.Slot(table, bucket));
        if (page != null)
            KeyPage.CollectUnchanged(page, 0, ScannedKey.EndPosition, pending, _found);
        return KeepsAny();
    }

    private bool KeepsAny()
    {
        _steps += 1 + _found.Count;
        _found.RemoveAll(key => key.IsExpired(now) || isExcluded(key.Hash));
        return _found.Count > 0;
    }
}
