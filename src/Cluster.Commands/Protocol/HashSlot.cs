namespace Cluster.Commands.Protocol;

/// <summary>
/// A key's hash slot, 0 to 16383, as in Redis: CRC16/XMODEM of the key, or of the non-empty text between the first '{' and the next '}'.
/// Hash slots map to shards in equal ranges.
/// </summary>
internal static class HashSlot
{
    public const int Count = 16384;

    private static readonly ushort[] Table = BuildTable();

    public static int Of(ReadOnlySpan<byte> key)
    {
        int open = key.IndexOf((byte)'{');
        if (open >= 0)
        {
            int length = key[(open + 1)..].IndexOf((byte)'}');
            if (length > 0) key = key.Slice(open + 1, length);
        }

        return Crc16(key) & (Count - 1);
    }

    /// <summary>The shard whose range holds the slot.</summary>
    public static int ToShard(int slot, int shards) => (int)((long)slot * shards / Count);

    /// <summary>The first slot of a shard's range; that of shard number <paramref name="shards"/> is 16384.</summary>
    public static int FirstOf(int shard, int shards) => (int)(((long)shard * Count + shards - 1) / shards);

    public static ushort Crc16(ReadOnlySpan<byte> bytes)
    {
        ushort[] table = Table;
        int crc = 0;
        // Slicing-by-4: the four lookups do not wait for each other.
        for (; bytes.Length >= 4; bytes = bytes[4..])
            crc = table[768 + (bytes[0] ^ (crc >> 8))] ^ table[512 + (bytes[1] ^ (crc & 0xFF))] ^ table[256 + bytes[2]] ^ table[bytes[3]];
        foreach (byte b in bytes) crc = ((crc << 8) ^ table[((crc >> 8) ^ b) & 0xFF]) & 0xFFFF;
        return (ushort)crc;
    }

    private static ushort[] BuildTable()
    {
        const int polynomial = 0x1021;
        var table = new ushort[4 * 256];
        for (int i = 0; i < table.Length; i++)
        {
            // Row n holds the CRC of a byte that n zero bytes follow.
            int crc = i < 256 ? i << 8 : table[i - 256];
            for (int bit = 0; bit < 8; bit++) crc = (crc & 0x8000) != 0 ? (crc << 1) ^ polynomial : crc << 1;
            table[i] = (ushort)crc;
        }

        return table;
    }
}
