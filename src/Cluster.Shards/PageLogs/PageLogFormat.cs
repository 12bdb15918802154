using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Platform.Checksums;

namespace Cluster.Shards.PageLogs;

/// <summary>The keys and values of a page log (docs/formats/page-log.md).</summary>
internal static class PageLogFormat
{
    private const byte Version = 1;
    private const int HeadNumbers = 6;
    private const int LevelNumbers = 7;

    /// <summary>Lists the created SQLite databases whose logs are in the shard.</summary>
    public static readonly byte[] CatalogKey = [.. SystemKeys.Prefix, .. "sqlite-catalog"u8];

    private static readonly byte[] LogPrefix = Key($""), SqlitePrefix = Key($"sqlite/");

    public static byte[] HeadKey(string log) => Key($"{log}/head");

    public static byte[] RequestKey(string log) => Key($"{log}/request");

    public static byte[] EntryKey(string log, int level, long index) => Key($"{log}/e/{level}/{index}");

    public static byte[] EntryPrefix(string log, int level) => Key($"{log}/e/{level}/");

    public static byte[] PartKey(string log, int level, long last, long part) => Key($"{log}/p/{level}/{last}/{part}");

    public static byte[] NoteKey(string log, long last) => Key($"{log}/n/{last}");

    public static byte[] StepsKey(string log) => Key($"{log}/steps");

    public static byte[] ChangesKey(string log) => Key($"{log}/changes");

    public static bool IsKey(ReadOnlySpan<byte> key) => key.StartsWith(LogPrefix) || key.SequenceEqual(CatalogKey);

    /// <summary>Whether such a key is a head, a release request, a list of batons or of keys, or the catalog. All stay small.</summary>
    public static bool IsControlKey(ReadOnlySpan<byte> key) =>
        key.EndsWith("/head"u8) || key.EndsWith("/request"u8) || key.EndsWith("/batons"u8) || key.EndsWith("/keys"u8)
        || key.SequenceEqual(CatalogKey);

    /// <summary>Whether it is a part of a SQLite database at level 0.</summary>
    public static bool IsSyncKey(ReadOnlySpan<byte> key) => key.StartsWith(SqlitePrefix) && key.IndexOf("/p/0/"u8) >= 0;

    public static bool IsSqliteHead(ReadOnlySpan<byte> key) => key.StartsWith(SqlitePrefix) && key.EndsWith("/head"u8);

    /// <summary>It never has a value.</summary>
    public static byte[] AdmissionKey(string log) => Key($"{log}/admission");

    public static byte[] BatonsKey(string log) => Key($"{log}/batons");

    public static byte[] WriteBatons(long[] ids) => Pack(ids);

    public static long[] ReadBatons(byte[]? value) => value is null ? [] : Unpack(value);

    public static byte[] ReservedKeysKey(string log) => Key($"{log}/keys");

    public static byte[] WriteReservedKeys(IReadOnlyDictionary<long, long> keys) =>
        Pack([.. keys.OrderBy(table => table.Key).SelectMany(table => (long[])[table.Key, table.Value])]);

    public static Dictionary<long, long> ReadReservedKeys(byte[]? value)
    {
        Dictionary<long, long> keys = [];
        if (value is null) return keys;
        foreach (long[] pair in Unpack(value).Chunk(2))
            if (pair is not [var table, var key] || !keys.TryAdd(table, key)) throw Damaged();
        return keys;
    }

    public static byte[] Write(PageLogHead head)
    {
        byte[] holder = head.Holder.ToByteArray(bigEndian: true);
        List<long> numbers = [head.Revision, head.ClearedIn, head.Generation, head.Nonce, NumberAt(holder, 0), NumberAt(holder, 1)];
        foreach (var (number, level) in head.Levels.Index().Where(row => row.Item != default))
            numbers.AddRange(number, level.Start, level.End, level.Last, level.Bytes, level.StagedLast, level.StagedParts);
        return Pack([.. numbers]);
    }

    public static PageLogHead ReadHead(byte[]? value)
    {
        if (value is null) return PageLogHead.Empty;
        if (Unpack(value) is not [var revision, var clearedIn, var generation, var nonce, _, _, ..] numbers) throw Damaged();
        var holder = new Guid(value.AsSpan(1 + 4 * sizeof(long), 16), bigEndian: true);
        var levels = new PageLogLevel[PageLogHead.LevelCount];
        for (int at = HeadNumbers; at < numbers.Length; at += LevelNumbers)
        {
            var row = numbers.AsSpan(at, Math.Min(LevelNumbers, numbers.Length - at));
            if (row is not [>= 0 and < PageLogHead.LevelCount, >= 0, _, >= 0, >= 0, >= 0, >= 0] || row[2] < row[1]) throw Damaged();
            levels[row[0]] = new PageLogLevel(row[1], row[2], row[3], row[4], row[5], row[6]);
        }

        return new PageLogHead
        {
            Revision = revision, ClearedIn = clearedIn, Generation = generation, Nonce = nonce, Holder = holder,
            Levels = ImmutableCollectionsMarshal.AsImmutableArray(levels),
        };
    }

    public static byte[] Write(PageLogEntry entry) => Pack(entry.First, entry.Last, entry.Bytes, entry.Time.ToUnixTimeMilliseconds());

    public static PageLogEntry ReadEntry(int level, byte[] value) =>
        Unpack(value) is [> 0 and var first, var last, > 0 and var bytes, >= 0 and var time]
        && first <= last && time <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? new PageLogEntry(level, first, last, bytes, DateTimeOffset.FromUnixTimeMilliseconds(time))
            : throw Damaged();

    public static byte[] WriteRequest(long generation) => Pack(generation);

    public static long ReadRequest(byte[]? value) => value is null ? 0 : Unpack(value) is [var generation] ? generation : throw Damaged();

    private static byte[] Key(FormattableString name) =>
        [.. SystemKeys.Prefix, .. "pl/"u8, .. Encoding.UTF8.GetBytes(name.ToString(CultureInfo.InvariantCulture))];

    private static byte[] Pack(params ReadOnlySpan<long> numbers)
    {
        byte[] value = new byte[1 + numbers.Length * sizeof(long) + sizeof(uint)];
        value[0] = Version;
        for (int i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(1 + i * sizeof(long)), numbers[i]);
        BinaryPrimitives.WriteUInt32LittleEndian(value.AsSpan(^sizeof(uint)), Crc32C.Compute(value.AsSpan(..^sizeof(uint))));
        return value;
    }

    private static long[] Unpack(ReadOnlySpan<byte> value)
    {
        if (value is [not Version and var version, ..])
            throw new PageLogException(PageLogProblem.Unreadable, $"the page log has version {version}; this build reads {Version}");
        if (value.Length % sizeof(long) != 1 + sizeof(uint)
            || BinaryPrimitives.ReadUInt32LittleEndian(value[^sizeof(uint)..]) != Crc32C.Compute(value[..^sizeof(uint)]))
            throw Damaged();
        long[] numbers = new long[value.Length / sizeof(long)];
        for (int i = 0; i < numbers.Length; i++) numbers[i] = NumberAt(value[1..], i);
        return numbers;
    }

    private static long NumberAt(ReadOnlySpan<byte> bytes, int index) =>
        BinaryPrimitives.ReadInt64LittleEndian(bytes[(index * sizeof(long))..]);

    private static PageLogException Damaged() =>
        new(PageLogProblem.Unreadable, "a value of the page log is damaged; check the node's data with `cluster verify`");
}
