using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys;

/// <summary>The result of a key lookup, including uncommitted records.</summary>
/// <param name="Found">The key has a value.</param>
/// <param name="PendingLsn">
/// The newest uncommitted record that determined the result: a value, a tombstone or a whole-shard mark. None if the result is committed. A
/// reply based on this lookup must wait for this LSN to commit, even if <paramref name="Found"/> is false (R7).
/// </param>
/// <param name="Location">The value's location, if found.</param>
/// <param name="ExpiresAt">The expiry time in µs since 1970; 0 for never. An expired key is found until a record deletes it.</param>
internal readonly record struct KeyLookup(bool Found, Lsn PendingLsn, ValueLocation Location, long ExpiresAt = 0)
{
    /// <inheritdoc cref="KeyOperationView.Tag"/>
    public byte Tag => Location.Tag;

    /// <summary>The length of a page; 0 if it was not found.</summary>
    internal int PageBytes => Found ? ValueLength(PageKey.Bytes) : 0;

    public bool IsExpired(long now) => Found && ExpiresAt != 0 && ExpiresAt <= now;

    /// <summary>The value's length in bytes, given the length of the key that was looked up.</summary>
    public int ValueLength(int keyLength) => Location.ValueLength(keyLength);
}
