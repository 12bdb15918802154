using System.Numerics;
using Cluster.Storage.Keys;
using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Commands;

/// <summary>The commands that treat a string as a sequence of bits.</summary>
internal static class BitCommands
{
    /// <summary>Redis's limit. Offsets above the longest string can still be read.</summary>
    private const long OffsetMax = uint.MaxValue;

    public static readonly DataCommand[] All =
    [
        new("setbit", 4, Write, OneKey, "key offset value", "Sets one bit of a string and returns its old value.", SetBit),
        new("getbit", 3, FastRead, OneKey, "key offset", "Returns one bit of a string.", GetBit),
        new("bitcount", -2, ReadOnly, OneKey, "key [start end [BYTE | BIT]]", "Counts the set bits of a string.", Count),
        new("bitpos", -3, ReadOnly, OneKey, "key bit [start [end [BYTE | BIT]]]", "Finds the first set or clear bit.", Position),
        new("bitop", -4, Write, new KeyPositions(2, -1), "<AND | OR | XOR | NOT> destkey key [key ...]",
            "Combines strings bit by bit and stores the result.", Combine),
        .. BitFieldCommands.All,
    ];

    private enum Operator
    {
        And,
        Or,
        Xor,
        Not,
    }

    /// <summary>Parses a bit offset. If fields have a width, `#n` stands for the offset of field n.</summary>
    public static bool TryOffset(ref CommandCall call, int index, out long offset, int width = 0)
    {
        bool isScaled = width > 0 && call[index] is [(byte)'#', ..];
        bool isValid = StrictInteger.TryParse(call[index][(isScaled ? 1 : 0)..], out offset) && offset is >= 0 and <= OffsetMax;
        if (isScaled) offset *= width;
        return (isValid && offset <= OffsetMax) || call.Fail("ERR bit offset is not an integer or out of range"u8);
    }

    /// <summary>The length that the string needs to hold that bit.</summary>
    public static bool TryGrow(ref CommandCall call, StoredKey key, long lastBit, out int length)
    {
        length = (int)Math.Max(key.Length, lastBit / 8 + 1);
        return length <= KeyOperationFormat.ValueBytesMax || call.Fail("ERR string exceeds maximum allowed size (proto-max-bulk-len)"u8);
    }

    private static void SetBit(ref CommandCall call)
    {
        if (!TryOffset(ref call, 2, out long offset)) return;
        if (call[3] is not [(byte)'0' or (byte)'1'])
        {
            call.Fail("ERR bit is not an integer or out of range"u8);
            return;
        }

        if (!call.TryFindString(1, out var key) || !TryGrow(ref call, key, offset, out int length)) return;
        var window = new BitWindow(call.Keys, call[1], length, offset, offset);
        ulong old = window.Get(offset, 1), bit = call.Is(3, "1"u8) ? 1UL : 0;
        window.Set(offset, 1, bit);
        if (old != bit || length > key.Length) window.Store(call.Keys, call[1], length);
        call.Reply.Integer((long)old);
    }

    private static void GetBit(ref CommandCall call)
    {
        if (TryOffset(ref call, 2, out long offset) && call.TryFindString(1, out var key))
            call.Reply.Integer((long)new BitWindow(call.Keys, call[1], key.Length, offset, offset).Get(offset, 1));
    }

    private static void Count(ref CommandCall call)
    {
        if (!call.TryFindString(1, out var key)) return;
        long start = 0, end = -1;
        int unit = 8;
        if (key.Exists && call.Count > 2)
        {
            if (!(call.Count is 4 or 5 || call.FailSyntax()) || !call.TryInteger(2, out start) || !call.TryInteger(3, out end)) return;
            if (!IsReversed(start, end) && !TryUnit(ref call, 4, out unit)) return;
        }

        var (first, last) = BitsOf(start, end, unit, key.Length);
        if (first > last || IsReversed(start, end))
        {
            call.Reply.Integer(0);
            return;
        }

        var window = new BitWindow(call.Keys, call[1], key.Length, first, last);
        window.FillOutside(first, last, bit: false);
        call.Reply.Integer(window.CountOnes());

        static bool IsReversed(long start, long end) => end < start && start < 0;
    }

    private static void Position(ref CommandCall call)
    {
        if (!call.TryInteger(2, out long value) || !(value is 0 or 1 || call.Fail("ERR The bit argument must be 1 or 0."u8))) return;
        if (!call.TryFindString(1, out var key)) return;
        bool bit = value == 1, hasEnd = call.Count > 4;
        if (!key.Exists)
        {
            call.Reply.Integer(bit ? -1 : 0);
            return;
        }

        long start = 0, end = -1;
        if (!(call.Count <= 6 || call.FailSyntax()) || (call.Count > 3 && !call.TryInteger(3, out start))) return;
        if (!TryUnit(ref call, 5, out int unit) || (hasEnd && !call.TryInteger(4, out end))) return;
        var (first, last) = BitsOf(start, end, unit, key.Length);
        if (first > last)
        {
            call.Reply.Integer(-1);
            return;
        }

        var window = new BitWindow(call.Keys, call[1], key.Length, first, last);
        window.FillOutside(first, last, !bit);
        long found = window.Find(bit);
        // Without an end, the string counts as padded with zeros.
        call.Reply.Integer(found < 0 && !bit && !hasEnd ? last + 1 : found);
    }

    /// <summary>The bits per step of a range. The argument may be missing.</summary>
    private static bool TryUnit(ref CommandCall call, int index, out int unit)
    {
        unit = index < call.Count && call.Is(index, "BIT"u8) ? 1 : 8;
        return index >= call.Count || unit == 1 || call.Is(index, "BYTE"u8) || call.FailSyntax();
    }

    /// <summary>The bits of a range that lie in the string. Negative positions count from its end.</summary>
    private static (long First, long Last) BitsOf(long start, long end, int unit, int length)
    {
        long count = 8L * length / unit;
        start = Math.Clamp(start < 0 ? start + count : start, 0, count);
        end = Math.Min(Math.Max(end < 0 ? end + count : end, 0), count - 1);
        return (start * unit, (end + 1) * unit - 1);
    }

    private static void Combine(ref CommandCall call)
    {
        if (!TryOperator(ref call, out var operation)) return;
        int length = 0;
        for (int i = 3; i < call.Count; i++)
        {
            if (!call.TryFindString(i, out var key)) return;
            length = Math.Max(length, key.Length);
        }

        var result = call.Keys.RentBuffer().Reserve(length);
        result.Fill(operation is Operator.And or Operator.Not ? byte.MaxValue : (byte)0);
        var source = call.Keys.RentBuffer();
        int shortest = length;
        for (int i = 3; i < call.Count; i++)
        {
            source.Clear();
            call.Keys.Staged.TryRead(call[i], source);
            call.Keys.Spend(source.Length / 512);
            Apply(operation, result, source.Span);
            shortest = Math.Min(shortest, source.Length);
        }

        if (operation == Operator.And) result[shortest..].Clear();
        if (length > 0)
        {
            call.Keys.SetString(call[2], result);
            call.Keys.Notify(KeyEvent.String, "set"u8, call[2]);
        }
        else if (call.Keys.Delete(call[2])) call.Keys.Notify(KeyEvent.Generic, "del"u8, call[2]);

        call.Reply.Integer(length);
    }

    private static bool TryOperator(ref CommandCall call, out Operator operation)
    {
        operation = call.Is(1, "AND"u8) ? Operator.And
            : call.Is(1, "OR"u8) ? Operator.Or
            : call.Is(1, "XOR"u8) ? Operator.Xor
            : Operator.Not;
        if (operation != Operator.Not) return true;
        if (!call.Is(1, "NOT"u8)) return call.FailSyntax();
        return call.Count == 4 || call.Fail("ERR BITOP NOT must be called with a single source key."u8);
    }

    /// <summary>NOT is XOR with a result of all ones.</summary>
    private static void Apply(Operator operation, Span<byte> result, ReadOnlySpan<byte> source)
    {
        int at = 0;
        for (; at + Vector<byte>.Count <= source.Length; at += Vector<byte>.Count)
        {
            Vector<byte> a = new(result[at..]), b = new(source[at..]);
            (operation == Operator.And ? a & b : operation == Operator.Or ? a | b : a ^ b).CopyTo(result[at..]);
        }

        for (; at < source.Length; at++)
        {
            int a = result[at], b = source[at];
            result[at] = (byte)(operation == Operator.And ? a & b : operation == Operator.Or ? a | b : a ^ b);
        }
    }
}
