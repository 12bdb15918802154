using System.Text;
using Cluster.Commands.SortedSets;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Commands.Execution;

/// <summary>What a key holds. The values are stored in the tags of keys: append only.</summary>
internal enum KeyType : byte
{
    String = 0,
    Hash = 1,
    List = 2,
    Set = 3,
    SortedSet = 4,
    Stream = 5,
    Json = 6,
}

/// <summary>The tag of a stored key: its type in bits 0 to 2, and in bit 3 whether it owns pages. JSON has 6, or 7 with pages.</summary>
internal static class KeyTags
{
    /// <summary>A hash in which fields expire. It always has pages.</summary>
    internal const byte ExpiringFields = 6 | PagesFlag;

    /// <summary>Such a hash that is stored with the expiry time of its last field, because no field outlives that.</summary>
    internal const byte EndsWithFields = 7 | PagesFlag;

    private const byte PagesFlag = 8, JsonWithPages = KeyOperationFormat.FirstTagWithPages;

    private static readonly byte[][] Names = [.. Enum.GetValues<KeyType>().Select(type => Encoding.ASCII.GetBytes(NameOf(type)))];

    public static byte Of(KeyType type, bool hasPages) =>
        !hasPages ? (byte)type : type == KeyType.Json ? JsonWithPages : (byte)((byte)type | PagesFlag);

    public static KeyType TypeOf(byte tag) =>
        HasFieldExpiry(tag) ? KeyType.Hash : tag == JsonWithPages ? KeyType.Json : (KeyType)(tag & ~PagesFlag);

    public static bool HasFieldExpiry(byte tag) => tag >= ExpiringFields;

    public static bool HasPages(byte tag) => tag >= KeyOperationFormat.FirstTagWithPages;

    public static ReadOnlySpan<byte> NameBytesOf(KeyType type) => Names[(int)type];

    /// <summary>The reply of TYPE.</summary>
    public static string NameOf(KeyType type) => type switch
    {
        KeyType.String => "string",
        KeyType.Hash => "hash",
        KeyType.List => "list",
        KeyType.Set => "set",
        KeyType.SortedSet => "zset",
        KeyType.Json => "ReJSON-RL",
        _ => "stream",
    };
}

/// <summary>What is known of a key without reading its value.</summary>
/// <param name="Length">The bytes of a small string, or of a head. See <see cref="Keyspace.Measure"/>.</param>
/// <param name="ExpiresAt">µs of cluster time; 0 for never.</param>
/// <param name="Version">Differs from that of every other value in the store, with its pages. 0 for a value that is only staged.</param>
internal readonly record struct StoredKey(bool Exists, byte Tag, int Length, long ExpiresAt, long Version = 0)
{
    public KeyType Type => KeyTags.TypeOf(Tag);
}
