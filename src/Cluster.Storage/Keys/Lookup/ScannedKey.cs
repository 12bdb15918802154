using Cluster.Storage.Keys.Lookup;

namespace Cluster.Storage.Keys;

/// <summary>A key of a <see cref="ScanPage"/>.</summary>
/// <param name="Position">Its position in the scan order. Several keys may share one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ScannedKey(uint Position, ValueLocation Location)
{
    /// <summary>The position after all keys.</summary>
    internal const long EndPosition = 1L << 32;

    public static uint PositionOf(in KeyHash hash) => (uint)(DirectoryScan.Reverse(hash.Low) >> 32);
}
