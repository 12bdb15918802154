using Cluster.Shards.Batches;

namespace Cluster.Shards.PageLogs;

/// <summary>Without a value the key is deleted.</summary>
/// <param name="IsDispensable">It is large, and may be why a change keeps failing. The change is then repeated without it.</param>
internal readonly record struct KeyChange(byte[] Key, ReadOnlyMemory<byte>? Value = null, bool IsDispensable = false);

/// <summary>A committed value, and the token that stays valid only while the value is unchanged.</summary>
/// <param name="WasRefused">The changes that were sent with the read have certainly not been applied.</param>
internal readonly record struct WatchedValue(byte[]? Value, WatchToken Token, bool WasRefused = false);

/// <summary>What a page log needs of its shard. After a <see cref="PageLogException"/> a write may still take effect.</summary>
internal interface IShardKeys
{
    /// <param name="local">Read the committed state of this node's replica, which may be behind.</param>
    Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local);

    Task SetAsync(byte[] key, byte[] value);

    /// <summary>Commits the changes, if any, as one record if the token of the guard key is valid. Then reads the guard key.</summary>
    Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes);
}
