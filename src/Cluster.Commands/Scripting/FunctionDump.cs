using System.Buffers.Binary;

namespace Cluster.Commands.Scripting;

/// <summary>The payload of FUNCTION DUMP as in Redis: per library a type byte and its source, then a version and a checksum.</summary>
internal static class FunctionDump
{
    private const byte LibraryType = 245;
    private const byte LongLength = 0x80;
    private const ushort Version = 11;
    private const int FooterBytes = 10;

    public static byte[] Write(Keyspace keys, IEnumerable<byte[]> sources)
    {
        var payload = new ByteBuffer();
        foreach (byte[] source in sources)
        {
            payload.Append([LibraryType, LongLength]);
            BinaryPrimitives.WriteInt32BigEndian(payload.Reserve(sizeof(int)), source.Length);
            payload.Append(source);
        }

        BinaryPrimitives.WriteUInt16LittleEndian(payload.Reserve(sizeof(ushort)), Version);
        ulong checksum = Checksum(keys, payload.Span);
        BinaryPrimitives.WriteUInt64LittleEndian(payload.Reserve(sizeof(ulong)), checksum);
        return payload.Span.ToArray();
    }

    public static List<byte[]> Read(Keyspace keys, ReadOnlySpan<byte> payload)
    {
        if (payload.Length < FooterBytes || BinaryPrimitives.ReadUInt64LittleEndian(payload[^8..]) != Checksum(keys, payload[..^8]))
            throw new ScriptException("ERR DUMP payload version or checksum are wrong");
        List<byte[]> sources = [];
        for (var rest = payload[..^FooterBytes]; !rest.IsEmpty;)
        {
            keys.Spend();
            if (rest[0] != LibraryType) throw new ScriptException("ERR given type is not a function");
            var (header, length) = rest[1..] switch
            {
                [< 0x40 and var only, ..] => (2, (int)only),
                [< LongLength and var high, var low, ..] => (3, ((high & 0x3f) << 8) | low),
                [LongLength, _, _, _, _, ..] => (6, BinaryPrimitives.ReadInt32BigEndian(rest[2..])),
                _ => (0, -1),
            };
            if (length < 0 || length > rest.Length - header) throw new ScriptException("ERR failed loading the given functions payload");
            sources.Add(rest.Slice(header, length).ToArray());
            rest = rest[(header + length)..];
        }

        return sources;
    }

    private static ulong Checksum(Keyspace keys, ReadOnlySpan<byte> bytes)
    {
        keys.Spend(bytes.Length / 8);
        ulong crc = 0;
        foreach (byte next in bytes)
        {
            crc ^= next;
            for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) * 0x95AC9329AC4BC9B5);
        }

        return crc;
    }
}
