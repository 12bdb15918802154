using System.Buffers.Binary;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Storage.Keys.Spaces;

/// <summary>
/// One line of the <see cref="DatabaseTable"/>, stored as a page. The space is in the value's length, which the directory knows. So no
/// command waits for the disk to find its database.
/// </summary>
/// <param name="Source">The database that had these keys before the record, or <see cref="DatabaseTable.None"/> after a flush.</param>
internal readonly record struct DatabaseEntry(int Database, int Space, int Source)
{
    public static readonly PageOwner Owner = new(0, 0xDB);

    private static readonly PageKey First = KeyOf(0);
    private static readonly KeyHash[] Hashes =
        [.. Enumerable.Range(0, DatabaseTable.CountMax).Select(one => PageKey.Hash(KeyOf(one).Span))];

    public int ValueBytes => 1 + Space;

    public static PageKey KeyOf(int database) => new(Owner, (uint)database);

    public static KeyHash HashOf(int database) => Hashes[database];

    /// <summary>A page's hash holds the LSN of its owner, which rules out nearly all others.</summary>
    public static bool Has(in KeyHash hash) => (uint)hash.High == 0 && Hashes.AsSpan().Contains(hash);

    public static int SpaceIn(in KeyLookup entry, int database) =>
        entry.Found ? entry.ValueLength(PageKey.Bytes) - 1 : DatabaseTable.FirstSpaceOf(database);

    /// <summary>Null for any other operation.</summary>
    public static DatabaseEntry? Of(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        PageKey.Is(key) && key.StartsWith(First.Span[..^sizeof(int)]) && !value.IsEmpty
            ? new DatabaseEntry(BinaryPrimitives.ReadInt32LittleEndian(key[^sizeof(int)..]), value.Length - 1, value[0])
            : null;

    public static DatabaseEntry? Of(ReadOnlySpan<byte> source, in KeyOperation operation) =>
        operation is { Kind: KeyOperationKind.Put, KeyLength: PageKey.Bytes }
            ? Of(source.Slice(operation.KeyOffset, PageKey.Bytes), source.Slice(operation.ValueOffset, operation.ValueLength))
            : null;

    public void WriteValue(Span<byte> to)
    {
        to.Clear();
        to[0] = (byte)Source;
    }
}
