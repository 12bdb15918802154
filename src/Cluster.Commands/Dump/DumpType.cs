using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Dump;

/// <summary>A type of Redis and its encoding. The low byte is what a payload or file has.</summary>
internal enum DumpType
{
    String = 0,
    List = 1,
    Set = 2,
    SortedSetWithTextScores = 3,
    Hash = 4,
    SortedSet = 5,
    Module = 7,
    HashInZipmap = 9,
    ListInZiplist = 10,
    SetOfIntegers = 11,
    SortedSetInZiplist = 12,
    HashInZiplist = 13,
    ListInZiplists = 14,
    StreamWithoutCounters = 15,
    HashInListpack = 16,
    SortedSetInListpack = 17,
    ListInListpacks = 18,
    StreamWithoutActiveTimes = 19,
    SetInListpack = 20,
    Stream = 21,
    EarlyExpiringHash = 22,
    EarlyExpiringHashInListpack = 23,
    ExpiringHash = 24,
    ExpiringHashInListpack = 25,
    StreamWithProducers = 26,
    StreamWithReleases = 27,
    ValkeyExpiringHash = DumpTypes.OfValkey + 22,

    /// <summary>The value of a module, whose id names RedisJSON's type.</summary>
    Json = 512 + Module,
}

internal static class DumpTypes
{
    /// <summary>Above 21, Valkey numbers its types differently.</summary>
    public const int OfValkey = 256;

    public static DumpType Of(byte code, int version) =>
        (DumpType)(code > (int)DumpType.Stream && version >= DumpFormat.Valkey9 ? OfValkey + code : code);

    /// <summary>Null for a type that has no counterpart here.</summary>
    public static KeyType? KeyTypeOf(DumpType type) => type switch
    {
        DumpType.String => KeyType.String,
        DumpType.Json => KeyType.Json,
        DumpType.List or DumpType.ListInZiplist or DumpType.ListInZiplists or DumpType.ListInListpacks => KeyType.List,
        DumpType.Set or DumpType.SetOfIntegers or DumpType.SetInListpack => KeyType.Set,
        DumpType.Hash or DumpType.HashInZipmap or DumpType.HashInZiplist or DumpType.HashInListpack => KeyType.Hash,
        DumpType.SortedSet or DumpType.SortedSetWithTextScores or DumpType.SortedSetInZiplist or DumpType.SortedSetInListpack =>
            KeyType.SortedSet,
        DumpType.Stream or DumpType.StreamWithoutActiveTimes or DumpType.StreamWithoutCounters or DumpType.StreamWithProducers
            or DumpType.StreamWithReleases => KeyType.Stream,
        _ => type.HasFieldTimes() ? KeyType.Hash : null,
    };

    public static bool HasFieldTimes(this DumpType type) =>
        type is (>= DumpType.EarlyExpiringHash and <= DumpType.ExpiringHashInListpack) or DumpType.ValkeyExpiringHash;

    public static DumpType OfPayload(ReadOnlySpan<byte> payload) =>
        payload[0] == (byte)DumpType.Module && JsonDump.IsAt(payload[1..]) ? DumpType.Json : Of(payload[0], DumpFormat.VersionOf(payload));

    /// <summary>Whether it can hold a stream's idempotent IDs, and perhaps its released entries.</summary>
    public static bool HasStreamOptions(this DumpType type) => type is DumpType.StreamWithProducers or DumpType.StreamWithReleases;

    /// <summary>The encoding that is written for a reader of that version.</summary>
    public static DumpType For(KeyType type, bool hasFieldTimes, int version = DumpFormat.Valkey9) => type switch
    {
        KeyType.String => DumpType.String,
        KeyType.Json => DumpType.Json,
        KeyType.List => DumpType.List,
        KeyType.Set => DumpType.Set,
        KeyType.SortedSet => DumpType.SortedSet,
        KeyType.Hash when !hasFieldTimes || version < DumpFormat.Redis74 => DumpType.Hash,
        KeyType.Hash => version < DumpFormat.Valkey9 ? DumpType.ExpiringHash : DumpType.ValkeyExpiringHash,
        _ when version < DumpFormat.Redis70 => DumpType.StreamWithoutCounters,
        _ => version < DumpFormat.Redis72 ? DumpType.StreamWithoutActiveTimes : DumpType.Stream,
    };

    /// <summary>For an encoding that is written: the lowest version of DUMP that has it.</summary>
    public static int FirstVersion(this DumpType type) => type switch
    {
        DumpType.SortedSet or DumpType.Json => DumpFormat.Redis4,
        DumpType.StreamWithoutCounters => DumpFormat.Redis5,
        DumpType.StreamWithoutActiveTimes => DumpFormat.Redis70,
        DumpType.Stream => DumpFormat.Redis72,
        DumpType.ExpiringHash => DumpFormat.Redis74,
        DumpType.StreamWithReleases => DumpFormat.Redis88,
        DumpType.ValkeyExpiringHash => DumpFormat.Valkey9,
        _ => DumpFormat.Redis26,
    };
}
