using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Cluster.Platform.Checksums;

/// <summary>
/// XXH64, the hash of the rolling digest: digest(n) = XXH64(record n, seed = digest(n - 1)). Detects logs that differ, by accident
/// or by a bug; it does not withstand an attacker.
/// System.IO.Hashing is not used: it hashes a record a quarter to a half slower, and an append of 1 kB takes a third longer with it.
/// </summary>
internal static class XxHash64
{
    private const ulong Prime1 = 0x9E3779B185EBCA87;
    private const ulong Prime2 = 0xC2B2AE3D27D4EB4F;
    private const ulong Prime3 = 0x165667B19E3779F9;
    private const ulong Prime4 = 0x85EBCA77C2B2AE63;
    private const ulong Prime5 = 0x27D4EB2F165667C5;

    public static ulong Compute(ReadOnlySpan<byte> data, ulong seed)
    {
        ref var at = ref MemoryMarshal.GetReference(data);
        var left = data.Length;
        ulong hash;
        if (left >= 32)
        {
            var a = seed + Prime1 + Prime2;
            var b = seed + Prime2;
            var c = seed;
            var d = seed - Prime1;
            do
            {
                a = Round(a, Word(ref at, 0));
                b = Round(b, Word(ref at, 8));
                c = Round(c, Word(ref at, 16));
                d = Round(d, Word(ref at, 24));
                at = ref Unsafe.Add(ref at, 32);
                left -= 32;
            }
            while (left >= 32);

            hash = Join(a, b, c, d);
        }
        else
        {
            hash = seed + Prime5;
        }

        return End(hash, data, left);
    }

    /// <summary>Hashes the bytes after the last complete 32-byte stripe.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong End(ulong hash, ReadOnlySpan<byte> data, int left)
    {
        ref var at = ref Unsafe.Add(ref MemoryMarshal.GetReference(data), data.Length - left);
        hash += (ulong)data.Length;
        for (; left >= 8; left -= 8, at = ref Unsafe.Add(ref at, 8))
            hash = (BitOperations.RotateLeft(hash ^ Round(0, Word(ref at, 0)), 27) * Prime1) + Prime4;
        if (left >= 4)
        {
            hash = (BitOperations.RotateLeft(hash ^ (BinaryPrimitives.ReadUInt32LittleEndian(data[^left..]) * Prime1),
                23) * Prime2) + Prime3;
            left -= 4;
        }

        foreach (var value in data[^left..])
            hash = BitOperations.RotateLeft(hash ^ (value * Prime5), 11) * Prime1;

        hash = (hash ^ (hash >> 33)) * Prime2;
        hash = (hash ^ (hash >> 29)) * Prime3;
        return hash ^ (hash >> 32);
    }

    /// <summary>Hashes a growing buffer incrementally. Each call processes only the new bytes.</summary>
    public struct Incremental(ulong seed)
    {
        private ulong _a = seed + Prime1 + Prime2;
        private ulong _b = seed + Prime2;
        private ulong _c = seed;
        private ulong _d = seed - Prime1;
        private int _done;

        /// <param name="data">All bytes received so far.</param>
        public void Advance(ReadOnlySpan<byte> data)
        {
            ref var start = ref MemoryMarshal.GetReference(data);
            var (a, b, c, d) = (_a, _b, _c, _d);
            for (; data.Length - _done >= 32; _done += 32)
            {
                ref var at = ref Unsafe.Add(ref start, _done);
                a = Round(a, Word(ref at, 0));
                b = Round(b, Word(ref at, 8));
                c = Round(c, Word(ref at, 16));
                d = Round(d, Word(ref at, 24));
            }

            (_a, _b, _c, _d) = (a, b, c, d);
        }

        /// <param name="data">All bytes, at least 32.</param>
        public ulong Compute(ReadOnlySpan<byte> data)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(data.Length, 32);
            Advance(data);
            return End(Join(_a, _b, _c, _d), data, data.Length - _done);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Join(ulong a, ulong b, ulong c, ulong d)
    {
        var hash = BitOperations.RotateLeft(a, 1) + BitOperations.RotateLeft(b, 7) + BitOperations.RotateLeft(c,
            12) + BitOperations.RotateLeft(d, 18);
        return Merge(Merge(Merge(Merge(hash, a), b), c), d);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Word(ref byte start, nuint offset)
    {
        var value = Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref start, offset));
        return BitConverter.IsLittleEndian ? value : BinaryPrimitives.ReverseEndianness(value);
    }

    private static ulong Round(ulong lane, ulong input) => BitOperations.RotateLeft(lane + (input * Prime2), 31) * Prime1;

    private static ulong Merge(ulong hash, ulong lane) => ((hash ^ Round(0, lane)) * Prime1) + Prime4;
}
