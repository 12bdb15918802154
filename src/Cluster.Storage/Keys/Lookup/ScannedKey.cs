using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>A key of a <see cref="ScanPage"/>.</summary>
/// <param name="Position">Its position in the scan order. Several keys may share one.</param>
internal readonly record struct ScannedKey(uint Position, ValueLocation Location)
{
    /// <summary>The position after all keys.</summary>
    internal const long EndPosition = 1L << 32;

    internal KeyHash Hash { get; init; }

    /// <inheritdoc cref="KeyLookup.ExpiresAt"/>
    internal long ExpiresAt { get; init; }

    internal bool IsExpired(long now) => ExpiresAt != 0 && ExpiresAt <= now;

    public static uint PositionOf(in KeyHash hash) => (uint)(DirectoryScan.Reverse(hash.Low) >> 32);
}
