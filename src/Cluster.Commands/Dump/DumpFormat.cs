using System.Buffers.Binary;

namespace Cluster.Commands;

/// <summary>The first byte of a payload: a type of Redis and its encoding.</summary>
internal enum DumpType : byte
{
    String = 0,
    List = 1,
    Set = 2,
    Hash = 4,
    SortedSet = 5,
    SetOfIntegers = 11,
    StreamWithoutCounters = 15,
    HashInListpack = 16,
    SortedSetInListpack = 17,
    ListInListpacks = 18,
    StreamWithoutActiveTimes = 19,
    SetInListpack = 20,
    Stream = 21,
}

/// <summary>A payload has a valid checksum, but its content is malformed or of an unknown kind.</summary>
internal sealed class DumpFormatException() : Exception("the payload is malformed")
{
    public static void ThrowUnless(bool isValid)
    {
        if (!isValid) throw new DumpFormatException();
    }
}

/// <summary>The frame of a payload of DUMP: `u8 type, value, u16 version, u64 checksum`, little-endian.</summary>
internal static class DumpFormat
{
    public const int FooterBytes = 10;

    // The first byte of a length, or of a string that is not stored as it is.
    public const byte Length14 = 0x40, Length32 = 0x80, Length64 = 0x81, Int8 = 0xc0, Int16 = 0xc1, Int32 = 0xc2, Compressed = 0xc3;

    private const ushort Redis72 = 11, Redis74 = 12, Valkey9 = 80;

    /// <summary>CRC-64/REDIS, reflected.</summary>
    private const ulong Polynomial = 0x95ac_9329_ac4b_c9b5;

    private static readonly ulong[] Remainders = [.. Enumerable.Range(0, 256).Select(RemainderOf)];

    public static void AppendFooter(Keyspace keys, ByteBuffer payload)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(payload.Reserve(sizeof(ushort)), Redis72);
        ulong checksum = ChecksumOf(keys, payload.Span);
        BinaryPrimitives.WriteUInt64LittleEndian(payload.Reserve(sizeof(ulong)), checksum);
    }

    /// <summary>The later versions only add types, which the reader rejects.</summary>
    public static bool HasValidFooter(Keyspace keys, ReadOnlySpan<byte> payload) => payload.Length >= FooterBytes
        && BinaryPrimitives.ReadUInt16LittleEndian(payload[^FooterBytes..]) is <= Redis74 or Valkey9
        && BinaryPrimitives.ReadUInt64LittleEndian(payload[^sizeof(ulong)..]) == ChecksumOf(keys, payload[..^sizeof(ulong)]);

    /// <summary>A signed little-endian number of 1 to 8 bytes.</summary>
    public static long IntegerOf(ReadOnlySpan<byte> bytes)
    {
        long value = (sbyte)bytes[^1];
        for (int i = bytes.Length - 2; i >= 0; i--) value = (value << 8) | bytes[i];
        return value;
    }

    public static void AppendInteger(this ByteBuffer to, long value, int bytes)
    {
        for (int i = 0; i < bytes; i++) to.Append((byte)(value >> (8 * i)));
    }

    public static void AppendLength(this ByteBuffer to, ulong length)
    {
        if (length < 1 << 6)
        {
            to.Append((byte)length);
            return;
        }

        int bytes = length < 1 << 14 ? 1 : length <= uint.MaxValue ? 4 : 8;
        to.Append(bytes == 1 ? (byte)(Length14 | (length >> 8)) : bytes == 4 ? Length32 : Length64);
        while (bytes-- > 0) to.Append((byte)(length >> (8 * bytes)));
    }

    public static void AppendString(this ByteBuffer to, ReadOnlySpan<byte> text)
    {
        if (text.Length <= 11 && StrictInteger.TryParse(text, out long number) && number == (int)number)
        {
            int bytes = number == (sbyte)number ? 1 : number == (short)number ? 2 : 4;
            to.Append((byte)(Int8 + bytes / 2));
            to.AppendInteger(number, bytes);
            return;
        }

        to.AppendLength((ulong)text.Length);
        to.Append(text);
    }

    /// <summary>Replaces the buffer's content by the digits, and returns them.</summary>
    public static ReadOnlySpan<byte> AssignDigits(this ByteBuffer to, long number)
    {
        to.Clear();
        to.Advance(StrictInteger.Format(number, to.GetSpan(StrictInteger.LengthMax)));
        return to.Span;
    }

    private static ulong ChecksumOf(Keyspace keys, ReadOnlySpan<byte> bytes)
    {
        keys.Spend(bytes.Length / 32);
        ulong crc = 0;
        foreach (byte next in bytes) crc = Remainders[(byte)crc ^ next] ^ (crc >> 8);
        return crc;
    }

    private static ulong RemainderOf(int value)
    {
        ulong crc = (ulong)value;
        for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) * Polynomial);
        return crc;
    }
}
