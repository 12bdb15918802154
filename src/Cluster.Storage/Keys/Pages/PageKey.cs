using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Storage.Keys.Pages;

/// <summary>
/// The key of one page of a value that is stored in parts (docs/formats/collection.md). Pages are stored, merged, replicated, archived
/// and flushed like any key. They are not counted or scanned. One with an expiry time is a timer, which stays when that has come.
/// </summary>
[InlineArray(Bytes)]
internal struct PageKey
{
    public const int Bytes = 24;

    /// <summary>Two pages whose numbers differ only in this bit are read together. The cache finds both in one place.</summary>
    public const uint CompanionFlag = 1u << 30;

    /// <summary>The page that says that all pages of its owner are garbage.</summary>
    private const uint MarkerNumber = uint.MaxValue;

    private const int PrefixBytes = 8;

    /// <summary>A zero byte and seven random ones, little-endian.</summary>
    private const ulong Prefix = 0x9bd1_f46a_c38e_b700;

    private byte _first;

    public PageKey(PageOwner owner, uint number)
    {
        Span<byte> bytes = this;
        // The stores are as wide as the loads that follow. Otherwise those would wait until all earlier stores have reached the cache.
        Vector128.Create(LittleEndian(Prefix), LittleEndian((ulong)owner.Lsn)).AsByte().CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[(PrefixBytes + sizeof(long))..], owner.Number | ((ulong)number << 32));
    }

    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Span => this;

    internal readonly PageOwner Owner => PageOwner.Read(Span[PrefixBytes..]);

    internal readonly uint Number => BinaryPrimitives.ReadUInt32LittleEndian(Span[^sizeof(uint)..]);

    internal static PageKey Read(ReadOnlySpan<byte> key) =>
        new(PageOwner.Read(key[PrefixBytes..]), BinaryPrimitives.ReadUInt32LittleEndian(key[^sizeof(uint)..]));

    public static PageKey MarkerOf(PageOwner owner) => new(owner, MarkerNumber);

    public static bool Is(ReadOnlySpan<byte> key) => key.Length == Bytes && BinaryPrimitives.ReadUInt64LittleEndian(key) == Prefix;

    public static bool IsMarker(ReadOnlySpan<byte> key) => Is(key) && BinaryPrimitives.ReadUInt32LittleEndian(key[^4..]) == MarkerNumber;

    /// <summary>No client chooses these keys, so the hash needs no secret. It can be inverted, so no two pages collide.</summary>
    internal static KeyHash Hash(ReadOnlySpan<byte> key)
    {
        var lsn = BinaryPrimitives.ReadUInt64LittleEndian(key[PrefixBytes..]);
        var numbers = BinaryPrimitives.ReadUInt64LittleEndian(key[(PrefixBytes + 8)..]);
        var companion = (numbers >> 32) & CompanionFlag;
        var low = Mix(Mix(lsn) ^ numbers ^ (companion << 32)) ^ companion;
        var kind = numbers >> 32 == MarkerNumber ? KeyHash.MarkerBit : KeyHash.PageBit;
        return new KeyHash(low, ((lsn | (companion << 23) | ((low ^ (companion << 26)) & (0xffUL << 56))) & ~KeyHash.HiddenBits) | kind);
    }

    /// <summary>The inverse of <see cref="Hash"/>.</summary>
    internal static PageKey OfHash(in KeyHash hash)
    {
        var lsn = hash.High & ((1UL << 53) - 1);
        var companion = (hash.High >> 23) & CompanionFlag;
        var numbers = Unmix(hash.Low ^ companion) ^ Mix(lsn) ^ (companion << 32);
        return new PageKey(new PageOwner((long)lsn, (uint)numbers), (uint)(numbers >> 32));
    }

    internal static PageOwner OwnerOf(in KeyHash hash) => OfHash(hash).Owner;

    /// <summary>For a directory of owners. It is the hash of a visible key in space 0.</summary>
    internal static KeyHash HashOf(PageOwner owner)
    {
        var low = Mix(Mix((ulong)owner.Lsn) ^ owner.Number);
        return new KeyHash(low, owner.Number | (low & (0x7fUL << 56)));
    }

    private static ulong LittleEndian(ulong bits) => BitConverter.IsLittleEndian ? bits : BinaryPrimitives.ReverseEndianness(bits);

    private static ulong Mix(ulong bits)
    {
        bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
        bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
        return bits ^ (bits >> 31);
    }

    private static ulong Unmix(ulong bits)
    {
        bits = (bits ^ (bits >> 31) ^ (bits >> 62)) * 0x319642b2d24d8ec3;
        bits = (bits ^ (bits >> 27) ^ (bits >> 54)) * 0x96de1b173f119089;
        return bits ^ (bits >> 30) ^ (bits >> 60);
    }
}
