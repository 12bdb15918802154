using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Lookup;

namespace Cluster.Storage.Keys;

/// <summary>Tracks key expiry times. Deletes nothing: a key is removed only when its delete commits.</summary>
public sealed unsafe partial class KeyDirectory
{
    /// <summary>The number of keys with an expiry time. Any thread.</summary>
    public long ExpiringCount => _expiries.Count;

    /// <summary>When the first key expires, in µs since 1970; null if none does. Writer only.</summary>
    public long? EarliestExpiry => _expiries.TryFirst(ExpiryTime.Lowest, out var first) ? first.At : null;

    /// <summary>
    /// Adds keys that have expired at <paramref name="now"/> to <paramref name="found"/>, earliest first. Visits up to
    /// <paramref name="max"/> keys and advances the cursor, which wraps around at the end. Writer only; no disk access.
    /// </summary>
    public void NextExpired(long now, int max, ref ExpiryCursor cursor, List<ExpiredKey> found)
    {
        var table = Table();
        var from = cursor.From;
        for (; max > 0; max--)
        {
            if (!_expiries.TryFirst(from, out var time) || time.At > now)
            {
                cursor = default;
                return;
            }

            // The index stores 32 bits of the hash, which identify the bucket while there are fewer than 2^32 buckets.
            var page = (KeyPage*)KeyTable.Slot(table, LinearAddress.Bucket(time.HashBits, KeyTable.Buckets(table)));
            var before = found.Count;
            KeyPage.CollectExpiring(page, time.HashBits, time.At, found);
            Invariant.Check(found.Count > before, "the expiry index holds only keys of the directory");
            if (!time.TryNext(out from))
            {
                cursor = default;
                return;
            }
        }

        cursor = new ExpiryCursor(from);
    }

    private static ExpiryTime TimeOf(in KeyHash hash, long expiresAt) => new(expiresAt, (uint)hash.Low);
}
