using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Keys.Hashing;

/// <summary>
/// The 128-bit keyed hash that identifies a key within a shard. The directory and the overlay treat colliding keys as one. A collision is
/// detected only when a value is read and the stored key is compared.
/// </summary>
internal readonly record struct KeyHash(ulong Low, ulong High)
{
    internal const ulong SystemBit = 1UL << 63;

    // Bits 56 to 62 are the tag within a directory page. The next two together stand for the ninth bit of a space.
    internal const ulong PageBit = 1UL << 55;
    internal const ulong MarkerBit = 1UL << 54;
    internal const ulong HiddenBits = SystemBit | PageBit | MarkerBit;

    private const ulong KindBits = PageBit | MarkerBit;
    private const int SpaceShift = 46;

    /// <summary>The key is one of the <see cref="SystemKeys"/>.</summary>
    public bool IsSystem => (High & SystemBit) != 0;

    /// <summary>The key is a system key or a <see cref="PageKey"/>, so clients do not see it.</summary>
    public bool IsHidden => ((High & SystemBit) | ((High ^ (High << 1)) & PageBit)) != 0;

    internal bool IsPage => (High & KindBits) == PageBit;

    internal bool IsMarker => (High & KindBits) == MarkerBit;

    /// <summary>See <see cref="SpaceKeys"/>. 0 for a hidden key.</summary>
    internal int Space => IsHidden ? 0 : (int)(High >> SpaceShift) & 0x1ff;

    /// <summary>The hash of the same name in that space.</summary>
    internal KeyHash InSpace(int space) => IsHidden
        ? this
        : new(Low, (High & ~(KindBits | (0xffUL << SpaceShift))) | ((ulong)space << SpaceShift) | (space > 0xff ? KindBits : 0));

    public bool Equals(KeyHash other) => Low == other.Low && High == other.High;

    public override int GetHashCode() => (int)Low;
}
