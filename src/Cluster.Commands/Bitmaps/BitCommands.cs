using System.Numerics;
using Cluster.Commands.Requests;
using Cluster.Storage.Keys.Operations;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Bitmaps;

/// <summary>The commands that treat a string as a sequence of bits.</summary>
internal static class BitCommands
{
    /// <summary>Redis's limit. Offsets above the longest string can still be read.</summary>
    private const long OffsetMax = uint.MaxValue;

    public static readonly DataCommand[] All =
    [
        new("setbit", 4, Write, OneKey, "key offset value", "Sets one bit of a string and returns its old value.", SetBit),
        new("getbit", 3, FastRead, OneKey, "key offset", "Returns one bit of a string.", GetBit),
        new("bitcount", -2, ReadOnly, OneKey, "key [start [end [BYTE | BIT]]]", "Counts the set bits of a string.", Count),
        new("bitpos", -3, ReadOnly, OneKey, "key bit [start [end [BYTE | BIT]]]", "Finds the first set or clear bit.", Position),
        new("bitop", -4, Write, new KeyPositions(2, -1), "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
            "Combines strings bit by bit and stores the result.", Combine),
        .. BitFieldCommands.All,
    ];

    private enum Operator
    {
        And,
        Or,
        Xor,
        Not,
        One,

        // These combine the first source with the union of the others.
        Diff,
        Diff1,
        AndOr,
    }

    /// <summary>Parses a bit offset. If fields have a width, `#n` stands for the offset of field n.</summary>
    public static bool TryOffset(ref CommandCall call, int index, out long offset, int width = 0)
    {
        bool isScaled = width > 0 && call[index] is [(byte)'#', ..];
        bool isValid = StrictInteger.TryParse(call[index][(isScaled ? 1 : 0)..], out offset) && offset is >= 0 and <= OffsetMax;
        if (isScaled) offset *= width;
        return (isValid && offset <= OffsetMax) || call.Fail("ERR bit offset is not an integer or out of range"u8);
    }

    /// <summary>Pads the string so that it holds that bit.</summary>
    public static bool TryGrow(ref CommandCall call, scoped ref StoredString text, long lastBit, out bool hasGrown)
    {
        int length = (int)(lastBit / 8 + 1);
        if (!(hasGrown = length > text.Length)) return true;
        if (length > KeyOperationFormat.ValueBytesMax) return call.Fail(KeyRequests.TooLong);
        call.Keys.Staged.Admit(call[1], length);
        text.Write(length - 1, [0]);
        return true;
    }

    private static void SetBit(ref CommandCall call)
    {
        if (!TryOffset(ref call, 2, out long offset)) return;
        if (call[3] is not [(byte)'0' or (byte)'1'])
        {
            call.Fail("ERR bit is not an integer or out of range"u8);
            return;
        }

        if (!call.TryFindString(1, out var key)) return;
        var text = new StoredString(call.Keys, call[1], key);
        if (!TryGrow(ref call, ref text, offset, out bool hasGrown)) return;
        var window = new BitWindow(text, offset, offset, stackalloc byte[1]);
        ulong old = window.Get(offset, 1), bit = call.Is(3, "1"u8) ? 1UL : 0;
        window.Set(offset, 1, bit);
        if (old != bit) text.Write(window.Start, window.Bytes);
        if (old != bit || hasGrown) call.Keys.Notify(KeyEvent.String, "setbit"u8, call[1]);
        call.Reply.Integer((long)old);
    }

    private static void GetBit(ref CommandCall call)
    {
        if (TryOffset(ref call, 2, out long offset) && call.TryFindString(1, out var key))
            call.Reply.Integer((long)WindowOf(call.Keys, call[1], key, offset, offset).Get(offset, 1));
    }

    private static BitWindow WindowOf(Keyspace keys, scoped ReadOnlySpan<byte> name, StoredKey key, long first, long last)
    {
        var room = keys.RentBuffer().Reserve((int)(last / 8 - first / 8) + 1);
        keys.Spend(room.Length / 512);
        return new BitWindow(new StoredString(keys, name, key), first, last, room);
    }

    private static void Count(ref CommandCall call)
    {
        if (!call.TryFindString(1, out var key)) return;
        long start = 0, end = -1;
        int unit = 8;
        if (key.Exists && call.Count > 2)
        {
            if (!(call.Count <= 5 || call.FailSyntax()) || !call.TryInteger(2, out start)) return;
            if (call.Count > 3 && !call.TryInteger(3, out end)) return;
            if (!IsReversed(start, end) && !TryUnit(ref call, 4, out unit)) return;
        }

        var (first, last) = BitsOf(start, end, unit, key.Length);
        if (first > last || IsReversed(start, end))
        {
            call.Reply.Integer(0);
            return;
        }

        var window = WindowOf(call.Keys, call[1], key, first, last);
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

        var window = WindowOf(call.Keys, call[1], key, first, last);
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
        var seen = call.Keys.RentBuffer().Reserve(operation == Operator.One ? length : 0);
        seen.Clear();
        int shortest = length;
        for (int i = call.Count - 1; i >= 3; i--)
        {
            source.Clear();
            call.Keys.TryReadString(call[i], source);
            call.Keys.Spend(source.Length / 512);
            if (operation == Operator.One) KeepSingleBits(result, seen, source.Span);
            else Apply(operation >= Operator.Diff && i > 3 ? Operator.Or : operation, result, source.Span);
            shortest = Math.Min(shortest, source.Length);
        }

        if (operation == Operator.And) result[shortest..].Clear();
        if (operation is Operator.Diff or Operator.AndOr) result[source.Length..].Clear();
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
            : call.Is(1, "ONE"u8) ? Operator.One
            : call.Is(1, "DIFF"u8) ? Operator.Diff
            : call.Is(1, "DIFF1"u8) ? Operator.Diff1
            : call.Is(1, "ANDOR"u8) ? Operator.AndOr
            : Operator.Not;
        if (operation >= Operator.Diff && call.Count == 4)
            return call.Fail($"ERR BITOP {call.Arguments.Text(1).ToUpperInvariant()} must be called with at least two source keys.");
        if (operation != Operator.Not) return true;
        if (!call.Is(1, "NOT"u8)) return call.FailSyntax();
        return call.Count == 4 || call.Fail("ERR BITOP NOT must be called with a single source key."u8);
    }

    private static void KeepSingleBits(Span<byte> result, Span<byte> seen, ReadOnlySpan<byte> source)
    {
        for (int at = 0; at < source.Length; at++) result[at] = (byte)((result[at] & ~source[at]) | (source[at] & ~seen[at]));
        Apply(Operator.Or, seen, source);
    }

    private static Vector<byte> Apply(Operator operation, Vector<byte> result, Vector<byte> source) => operation switch
    {
        Operator.And or Operator.AndOr => result & source,
        Operator.Or => result | source,
        Operator.Diff => source & ~result,
        Operator.Diff1 => result & ~source,
        _ => result ^ source,
    };

    /// <summary>NOT is XOR with a result of all ones.</summary>
    private static void Apply(Operator operation, Span<byte> result, ReadOnlySpan<byte> source)
    {
        int at = 0;
        for (; at + Vector<byte>.Count <= source.Length; at += Vector<byte>.Count)
        {
            Vector<byte> a = new(result[at..]), b = new(source[at..]);
            Apply(operation, a, b).CopyTo(result[at..]);
        }

        for (; at < source.Length; at++) result[at] = Apply(operation, new Vector<byte>(result[at]), new Vector<byte>(source[at]))[0];
    }
}
