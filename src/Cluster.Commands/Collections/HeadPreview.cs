using System.Buffers.Binary;
using Cluster.Storage.Keys;

namespace Cluster.Commands;

/// <summary>
/// Where the pages of a collection lie, by the beginning of its head. It lets a shard prefetch them without opening the collection.
/// Its members accept any bytes, and at worst name pages that do not exist.
/// </summary>
public readonly struct HeadPreview
{
    /// <summary>How much of a head it needs.</summary>
    public const int HeadBytes = 64;

    /// <summary>How much of either end of a branch <see cref="TryDescend"/> needs.</summary>
    public const int BranchBytes = 32;

    private readonly PageOwner _owner;
    private readonly uint _buckets;
    private readonly ulong _seed;

    public HeadPreview(ReadOnlySpan<byte> head)
    {
        if (head.Length < PageRange.HeadBytes || head[0] > Collection.BufferVersion || (head[1] & Collection.PagesPart) == 0) return;
        var range = PageRange.OfHead(head);
        bool hasTable = (head[1] & Collection.TablePart) != 0, hasTree = (head[1] & Collection.FirstTreePart) != 0;
        // The number of allocated pages comes first. A table goes on with two numbers, and a tree with one.
        int at = PageRange.HeadBytes;
        for (int numbers = hasTable ? 3 : 2; numbers > 0 && at < head.Length; at++) numbers -= 1 - (head[at] >> 7);
        var rest = head[at..];
        (_owner, IsOrdered) = (range.Owner, hasTree);
        if (hasTable && rest.Length >= sizeof(ulong)) (_buckets, _seed) = (range.Buckets, BinaryPrimitives.ReadUInt64LittleEndian(rest));
        if (hasTable || !hasTree || rest.Length <= sizeof(uint)) return;
        (Height, Root) = (rest[0] & ~Tree.BufferFlag, BinaryPrimitives.ReadUInt32LittleEndian(rest[1..]));
        HasEndBuffer = (rest[0] & Tree.BufferFlag) != 0;
    }

    private uint Root { get; init; }

    /// <summary>It is a hash, set or sorted set with buckets.</summary>
    public bool HasBuckets => _buckets > 0;

    public bool IsOrdered { get; }

    /// <summary>A push probably needs no page.</summary>
    public bool HasEndBuffer { get; }

    /// <summary>The levels of branches of a list or stream, or else 0.</summary>
    public int Height { get; private init; }

    public PageKey RootPage => new(_owner, Root);

    public PageKey RootCounts => new(_owner, Root | PageRange.CountsFlag);

    public PageKey BucketOf(ReadOnlySpan<byte> key) =>
        new(_owner, HashTable.BucketOf(HashTable.HashOf(_seed, key), _buckets, out _) | PageRange.BucketFlag);

    /// <summary>Moves to the first or last child of the root, whose page begins or ends with these bytes.</summary>
    public bool TryDescend(ReadOnlySpan<byte> branch, bool toFirst, out HeadPreview child)
    {
        int at = toFirst && !branch.IsEmpty ? 2 + branch[0] : branch.Length - sizeof(uint);
        bool isKnown = at >= 0 && at <= branch.Length - sizeof(uint);
        child = isKnown ? this with { Height = Height - 1, Root = BinaryPrimitives.ReadUInt32LittleEndian(branch[at..]) } : default;
        return isKnown;
    }
}
