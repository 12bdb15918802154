using System.Buffers.Binary;

namespace Cluster.Storage.Keys.Pages;

/// <summary>
/// What the key of a large string holds (docs/formats/string.md). The string is its base, padded with zeros, with its patches laid over it.
/// Invariant: a patch holds all bytes of its page that the string had when the patch was last written.
/// </summary>
/// <param name="PageBits">A patch has at most 2 to this power bytes.</param>
/// <param name="BaseBytes">0 if there is no base.</param>
/// <param name="PatchesEnd">No patch has this number or a higher one.</param>
/// <param name="Covered">The patches that lie over the base.</param>
internal readonly record struct StringHead(PageOwner Owner, int PageBits, int Length, int BaseBytes, int PatchesEnd = 0, int Covered = 0)
{
    public const byte Tag = 8;
    public const int Bytes = NumbersAt + 5 * sizeof(int);
    public const byte Version = 1;

    private const int OwnerAt = 2, NumbersAt = OwnerAt + PageOwner.Bytes;
    private const uint PatchFlag = 1u << 31;

    public PageKey Base => new(Owner, 0);

    /// <summary>The length of a stored string of either form, or else of the stored bytes.</summary>
    public static int LengthOf(byte tag, ReadOnlySpan<byte> stored) => tag == Tag ? Read(stored).Length : stored.Length;

    public static StringHead Read(ReadOnlySpan<byte> from)
    {
        if (from[0] != Version) throw new InvalidDataException($"a string has the unknown version {from[0]}");
        return new(PageOwner.Read(from[OwnerAt..]), from[1], NumberOf(from, 2), NumberOf(from, 3), NumberOf(from, 1), NumberOf(from, 4));
    }

    /// <summary>It begins like the head of a collection with one allocated page, and with the patches as buckets.</summary>
    public Span<byte> Write(Span<byte> to)
    {
        (to[0], to[1]) = (Version, (byte)PageBits);
        Owner.Write(to[OwnerAt..]);
        ReadOnlySpan<int> numbers = [1, PatchesEnd, Length, BaseBytes, Covered];
        for (var i = 0; i < numbers.Length; i++)
            BinaryPrimitives.WriteInt32LittleEndian(to[(NumbersAt + i * sizeof(int))..], numbers[i]);
        return to[..Bytes];
    }

    /// <summary>The number of a patch. Null for a base.</summary>
    public static int? PatchOf(PageKey key) => (key.Number & PatchFlag) == 0 ? null : (int)(key.Number & ~PatchFlag);

    public PageKey Patch(int number) => new(Owner, (uint)number | PatchFlag);

    /// <summary>Prepares the room for the bytes from that offset on, before their parts are copied into it.</summary>
    public void ClearHoles(int offset, Span<byte> range) => range[Math.Clamp(BaseBytes - offset, 0, range.Length)..].Clear();

    /// <summary>The stored parts of a range, in order. The bytes between them are zeros.</summary>
    /// <param name="lengthOf">The length of a page; 0 if it does not exist.</param>
    public StringParts<T> PartsOf<T>(int offset, int length, T pages, Func<T, PageKey, int> lengthOf) =>
        new(this, offset, offset + length, pages, lengthOf);

    private static int NumberOf(ReadOnlySpan<byte> head, int index) =>
        BinaryPrimitives.ReadInt32LittleEndian(head[(NumbersAt + index * sizeof(int))..]);
}
