using System.Buffers.Binary;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Keys.Operations;

/// <summary>Reads one encoded key operation in place.</summary>
internal readonly ref struct KeyOperationView
{
    private readonly ReadOnlySpan<byte> _bytes;

    private KeyOperationView(ReadOnlySpan<byte> operation) => _bytes = operation;

    public int Length => _bytes.Length;

    public KeyOperationKind Kind => (KeyOperationKind)_bytes[KeyOperationFormat.KindOffset];

    public bool HasExpiry => (_bytes[KeyOperationFormat.FlagsOffset] & KeyOperationFormat.ExpiryFlag) != 0;

    /// <summary>Four bits that tell the shard's owner what the value is. They are known without reading it. 0 is plain bytes.</summary>
    public byte Tag => _bytes[KeyOperationFormat.TagOffset];

    /// <summary>The key's database at the end of the record. 255 if a flush had abandoned the key, and 0 for a hidden one.</summary>
    public int Database => _bytes[KeyOperationFormat.DatabaseOffset];

    /// <summary>µs since 1970, 0 for never.</summary>
    public long ExpiresAt => HasExpiry ? BinaryPrimitives.ReadInt64LittleEndian(_bytes[KeyOperationFormat.ExpiryOffset..]) : 0;

    public ReadOnlySpan<byte> Key => _bytes.Slice(KeyOperationFormat.HeaderBytes(HasExpiry), KeyLength(_bytes));

    public ReadOnlySpan<byte> Value => _bytes[(KeyOperationFormat.HeaderBytes(HasExpiry) + KeyLength(_bytes))..];

    private static int KeyLength(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.ReadInt32LittleEndian(bytes[KeyOperationFormat.KeyLengthOffset..]);

    /// <summary>Parses the operation at the start of <paramref name="source"/>. Returns false if it is incomplete or malformed.</summary>
    public static bool TryParse(ReadOnlySpan<byte> source, out KeyOperationView operation)
    {
        operation = default;
        if (source.Length < KeyOperationFormat.HeaderBytes(hasExpiry: false))
            return false;
        var kind = (KeyOperationKind)source[KeyOperationFormat.KindOffset];
        var flags = source[KeyOperationFormat.FlagsOffset];
        if (kind is not (KeyOperationKind.Put or KeyOperationKind.Delete)
            || (flags & ~KeyOperationFormat.ExpiryFlag) != 0
            || source[KeyOperationFormat.TagOffset] > (kind == KeyOperationKind.Put ? KeyOperationFormat.TagMax : 0)
            || source[KeyOperationFormat.DatabaseOffset] is >= DatabaseTable.CountMax and not DatabaseTable.None)
            return false;
        var keyLength = BinaryPrimitives.ReadUInt32LittleEndian(source[KeyOperationFormat.KeyLengthOffset..]);
        var valueLength = BinaryPrimitives.ReadUInt32LittleEndian(source[KeyOperationFormat.ValueLengthOffset..]);
        if (keyLength > KeyOperationFormat.KeyBytesMax || valueLength > KeyOperationFormat.ValueBytesMax
            || (kind == KeyOperationKind.Delete && (valueLength != 0 || flags != 0)))
            return false;
        var length = KeyOperationFormat.HeaderBytes(flags != 0) + (long)keyLength + valueLength;
        if (length > source.Length)
            return false;
        operation = new KeyOperationView(source[..(int)length]);
        return true;
    }
}
