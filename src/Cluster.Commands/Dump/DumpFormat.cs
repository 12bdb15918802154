using System.Buffers.Binary;
using Cluster.Storage.Keys.Expiry;

namespace Cluster.Commands.Dump;

/// <summary>The content of a payload or file is malformed, or of an unknown kind.</summary>
internal sealed class DumpFormatException(string cause = "the data is malformed") : Exception(cause)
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

    // The versions of the format, by the first release that writes them.
    public const int Redis26 = 6, Redis4 = 8, Redis5 = 9, Redis70 = 10, Redis72 = 11, Redis74 = 12, Redis88 = 14, Valkey9 = 80;

    public static void AppendFooter(Keyspace? keys, ByteBuffer payload, int version = Redis70)
    {
        payload.AppendInteger(version, sizeof(ushort));
        payload.AppendInteger((long)ChecksumOf(keys, payload.Span), sizeof(ulong));
    }

    public static int VersionOf(ReadOnlySpan<byte> payload) => BinaryPrimitives.ReadUInt16LittleEndian(payload[^FooterBytes..]);

    public static string Unsupported(DumpType type, int version) => type == DumpType.Module
        ? "the types of modules other than JSON are not supported"
        : $"type {(byte)type} of RDB version {version} is not supported";

    /// <summary>The cluster time for ms since 1970 or, if negative, from now on.</summary>
    public static long ExpiryOf(Keyspace keys, long millis) =>
        Math.Max(1, keys.Staged.ExpiryOf(1000 * Math.Clamp(millis, -long.MaxValue / 1000, long.MaxValue / 1000)));

    /// <summary>The ms since 1970 for a cluster time, rounded up. 0 stands for never.</summary>
    public static long MillisOf(Keyspace keys, long at) =>
        at == 0 ? 0 : (Math.Max(1, keys.Staged.ToTimeOfDay(HeldExpiry.Release(at))) - 1) / 1000 + 1;

    /// <summary>Any version will do: a later one only adds types, and a payload is judged by its type.</summary>
    public static bool HasValidFooter(Keyspace? keys, ReadOnlySpan<byte> payload) => payload.Length >= FooterBytes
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

    public static void AppendLength(this ByteBuffer to, ulong length, bool isWide = false)
    {
        if (length < 1 << 6 && !isWide)
        {
            to.Append((byte)length);
            return;
        }

        int bytes = isWide ? 8 : length < 1 << 14 ? 1 : length <= uint.MaxValue ? 4 : 8;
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

    private static ulong ChecksumOf(Keyspace? keys, ReadOnlySpan<byte> bytes)
    {
        keys?.Spend(bytes.Length / 128);
        return Crc64.Append(0, bytes);
    }
}
