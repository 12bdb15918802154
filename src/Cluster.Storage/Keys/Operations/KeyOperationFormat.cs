namespace Cluster.Storage.Keys.Operations;

internal enum KeyOperationKind : byte
{
    Put = 1,
    Delete = 2,
}

/// <summary>
/// One operation inside the payload of a Keys record, little-endian:
/// 0 u8 kind, 1 u8 flags (bit 0: expiry), 2 u8 tag, 3 u8 database, 4 u32 key length, 8 u32 value length,
/// [12 i64 expires at µs], key, value.
/// </summary>
internal static class KeyOperationFormat
{
    public const int KindOffset = 0;
    public const int FlagsOffset = 1;
    public const int TagOffset = 2;
    public const int DatabaseOffset = 3;
    public const int ReservedOffset = DatabaseOffset;
    public const int KeyLengthOffset = 4;
    public const int ValueLengthOffset = 8;
    public const int ExpiryOffset = 12;

    public const byte ExpiryFlag = 1;

    public const byte TagMax = 15;

    /// <summary>With this tag or a higher one, the value is a head that owns pages (docs/formats/collection.md#tag).</summary>
    public const byte FirstTagWithPages = 7;

    public const int KeyBytesMax = 1 << 20;

    public const int ValueBytesMax = 64 << 20;

    /// <summary>Bytes before the key.</summary>
    public static int HeaderBytes(bool hasExpiry) => hasExpiry ? 20 : 12;
}
