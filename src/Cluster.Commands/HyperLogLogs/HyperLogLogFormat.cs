using System.Buffers.Binary;

namespace Cluster.Commands.HyperLogLogs;

/// <summary>The string that holds a HyperLogLog, in Redis's sparse or dense form (docs/formats/hyperloglog.md).</summary>
internal static class HyperLogLogFormat
{
    private const int HeaderBytes = 16, EncodingAt = 4, CountAt = 8;
    private const byte Dense = 0, Sparse = 1;
    private const int RegisterBits = 6, RegisterMask = (1 << RegisterBits) - 1;
    private const int DenseBytes = HeaderBytes + HyperLogLog.Registers * RegisterBits / 8;

    /// <summary>Redis's default.</summary>
    private const int SparseBytesMax = 3000;

    private const int LongZerosFlag = 0x40, ValueFlag = 0x80;
    private const int ShortZerosMax = 64, ValueRunMax = 4, SparseValueMax = 32;

    private static ReadOnlySpan<byte> Magic => "HYLL"u8;

    /// <summary>The runs of a sparse value may still be damaged.</summary>
    public static bool HasValidHeader(ReadOnlySpan<byte> value) =>
        value.Length >= HeaderBytes && value.StartsWith(Magic)
        && (IsDense(value) ? value.Length == DenseBytes : value[EncodingAt] == Sparse);

    /// <summary>False for the empty value of a missing key.</summary>
    public static bool IsDense(ReadOnlySpan<byte> value) => !value.IsEmpty && value[EncodingAt] == Dense;

    /// <summary>The count that Redis has cached in the header. Negative if there is none.</summary>
    public static long CachedCount(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadInt64LittleEndian(value[CountAt..]);

    /// <summary>Raises a register of a dense value, in its copy and where it is stored. Returns false if it was as high already.</summary>
    public static bool RaiseDense(scoped Span<byte> value, int index, byte rank, ref StoredString stored)
    {
        int at = HeaderBytes + index / 4 * 3;
        var group = value.Slice(at, 3);
        int shift = index % 4 * RegisterBits, bits = ReadGroup(group);
        if ((bits >> shift & RegisterMask) >= rank) return false;
        WriteGroup(group, (bits & ~(RegisterMask << shift)) | rank << shift);
        stored.Write(at, group);
        if (CachedCount(value) < 0) return true;
        DropCount(value);
        stored.Write(0, value[..HeaderBytes]);
        return true;
    }

    /// <summary>Raises each register to that of the value. Returns false if the runs do not add up to all registers.</summary>
    public static bool TryMerge(ReadOnlySpan<byte> value, Span<byte> registers)
    {
        if (value.IsEmpty) return true;
        if (!IsDense(value)) return TryMergeRuns(value[HeaderBytes..], registers);
        for (int index = 0, at = HeaderBytes; at < DenseBytes; at += 3)
        {
            for (int bits = ReadGroup(value[at..]), end = index + 4; index < end; index++, bits >>= RegisterBits)
                registers[index] = Math.Max(registers[index], (byte)(bits & RegisterMask));
        }

        return true;
    }

    /// <summary>Replaces the content of the buffer. The value is sparse if that is allowed and the registers fit.</summary>
    public static void Write(ReadOnlySpan<byte> registers, bool mustBeDense, ByteBuffer to)
    {
        to.Assign(Magic);
        to.Reserve(HeaderBytes - Magic.Length).Clear();
        DropCount(to.Span);
        if (!mustBeDense && TryAppendRuns(registers, to))
        {
            to.Span[EncodingAt] = Sparse;
            return;
        }

        to.Truncate(HeaderBytes);
        for (var rest = registers; !rest.IsEmpty; rest = rest[4..])
            WriteGroup(to.Reserve(3), rest[0] | rest[1] << RegisterBits | rest[2] << (2 * RegisterBits) | rest[3] << (3 * RegisterBits));
    }

    private static void DropCount(Span<byte> value) => value[HeaderBytes - 1] |= 0x80;

    /// <summary>Four registers share three bytes.</summary>
    private static int ReadGroup(ReadOnlySpan<byte> group) => group[0] | group[1] << 8 | group[2] << 16;

    private static void WriteGroup(Span<byte> group, int bits) =>
        (group[0], group[1], group[2]) = ((byte)bits, (byte)(bits >> 8), (byte)(bits >> 16));

    private static bool TryMergeRuns(ReadOnlySpan<byte> runs, Span<byte> registers)
    {
        for (int at = 0; at < runs.Length;)
        {
            int code = runs[at++], length;
            if (code >= ValueFlag) length = 1 + code % ValueRunMax;
            else if (code < LongZerosFlag) length = 1 + code;
            else if (at < runs.Length) length = 1 + ((code - LongZerosFlag) << 8 | runs[at++]);
            else return false;
            if (length > registers.Length) return false;
            for (int i = 0; code >= ValueFlag && i < length; i++)
                registers[i] = Math.Max(registers[i], (byte)(1 + (code - ValueFlag) / ValueRunMax));
            registers = registers[length..];
        }

        return registers.IsEmpty;
    }

    private static bool TryAppendRuns(ReadOnlySpan<byte> registers, ByteBuffer to)
    {
        while (!registers.IsEmpty)
        {
            byte rank = registers[0];
            if (rank > SparseValueMax) return false;
            var reach = rank == 0 ? registers : registers[..Math.Min(ValueRunMax, registers.Length)];
            int length = reach.IndexOfAnyExcept(rank) is >= 0 and int other ? other : reach.Length;
            if (rank > 0) to.Append((byte)(ValueFlag + (rank - 1) * ValueRunMax + length - 1));
            else if (length <= ShortZerosMax) to.Append((byte)(length - 1));
            else BinaryPrimitives.WriteUInt16BigEndian(to.Reserve(2), (ushort)(LongZerosFlag << 8 | (length - 1)));
            if (to.Length > SparseBytesMax) return false;
            registers = registers[length..];
        }

        return true;
    }
}
