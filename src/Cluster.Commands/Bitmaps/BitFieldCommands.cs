using System.Runtime.InteropServices;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Bitmaps;

/// <summary>BITFIELD: integers of any width at any bit offset of a string.</summary>
internal static class BitFieldCommands
{
    public static readonly DataCommand[] All =
    [
        new("bitfield", -2, Write, OneKey,
            "key [<GET encoding offset | OVERFLOW <WRAP | SAT | FAIL> | SET encoding offset value | INCRBY encoding offset increment> ...]",
            "Reads, sets and increments integers within a string.", (ref call) => Run(ref call, mayWrite: true)),
        new("bitfield_ro", -2, FastRead, OneKey, "key [GET encoding offset ...]", "Reads integers within a string.",
            (ref call) => Run(ref call, mayWrite: false)),
    ];

    private enum Verb : byte
    {
        Get,
        Set,
        Increment,
    }

    private enum Overflow : byte
    {
        Wrap,
        Saturate,
        Fail,
    }

    private static void Run(ref CommandCall call, bool mayWrite)
    {
        var parsed = call.Keys.RentBuffer();
        if (!TryParse(ref call, parsed)) return;
        var operations = MemoryMarshal.Cast<byte, Operation>(parsed.Span);
        long lastWritten = -1;
        foreach (var operation in operations)
            if (operation.Verb != Verb.Get) lastWritten = Math.Max(lastWritten, operation.Last);

        if (!(mayWrite || lastWritten < 0 || call.Fail("ERR BITFIELD_RO only supports the GET subcommand"u8))) return;
        if (!call.TryFindString(1, out var key)) return;
        var text = new StoredString(call.Keys, call[1], key);
        bool isChanged = false;
        if (lastWritten >= 0 && !BitCommands.TryGrow(ref call, ref text, lastWritten, out isChanged)) return;

        Span<byte> room = stackalloc byte[BitWindow.FieldBytes];
        call.Reply.ArrayHeader(operations.Length);
        foreach (var operation in operations)
        {
            call.Keys.Spend(2);
            var window = new BitWindow(text, operation.Offset, operation.Last, room);
            long old = operation.Wrap(window.Get(operation.Offset, operation.Bits));
            if (operation.Verb == Verb.Get) call.Reply.Integer(old);
            else if (operation.ApplyTo(old) is not { } value) call.Reply.Nil();
            else
            {
                window.Set(operation.Offset, operation.Bits, (ulong)value);
                if (value != old) text.Write(window.Start, window.Bytes);
                isChanged |= value != old;
                call.Reply.Integer(operation.Verb == Verb.Set ? old : value);
            }
        }

        if (isChanged) call.Keys.Notify(KeyEvent.String, "setbit"u8, call[1]);
    }

    private static bool TryParse(ref CommandCall call, ByteBuffer operations)
    {
        var overflow = Overflow.Wrap;
        for (int i = 2; i < call.Count;)
        {
            call.Keys.Spend();
            if (call.Is(i, "OVERFLOW"u8) && i + 1 < call.Count)
            {
                if (call.Is(i + 1, "WRAP"u8)) overflow = Overflow.Wrap;
                else if (call.Is(i + 1, "SAT"u8)) overflow = Overflow.Saturate;
                else if (call.Is(i + 1, "FAIL"u8)) overflow = Overflow.Fail;
                else return call.Fail("ERR Invalid OVERFLOW type specified"u8);
                i += 2;
                continue;
            }

            var verb = call.Is(i, "SET"u8) ? Verb.Set : call.Is(i, "INCRBY"u8) ? Verb.Increment : Verb.Get;
            int next = i + (verb == Verb.Get ? 3 : 4);
            if (next > call.Count || (verb == Verb.Get && !call.Is(i, "GET"u8))) return call.FailSyntax();
            if (!TryEncoding(ref call, i + 1, out bool isSigned, out int bits)) return false;
            long operand = 0;
            if (!BitCommands.TryOffset(ref call, i + 2, out long offset, bits)) return false;
            if (verb != Verb.Get && !call.TryInteger(i + 3, out operand)) return false;
            operations.Append(MemoryMarshal.AsBytes([new Operation(offset, operand, bits, isSigned, verb, overflow)]));
            i = next;
        }

        return true;
    }

    private static bool TryEncoding(ref CommandCall call, int index, out bool isSigned, out int bits)
    {
        var text = call[index];
        isSigned = text is [(byte)'i', ..];
        long width = 0;
        bool isValid = text is [(byte)'i' or (byte)'u', ..] && StrictInteger.TryParse(text[1..], out width);
        bits = (int)width;
        return (isValid && width >= 1 && width <= (isSigned ? 64 : 63))
            || call.Fail("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."u8);
    }

    private readonly record struct Operation(long Offset, long Operand, int Bits, bool IsSigned, Verb Verb, Overflow Overflow)
    {
        public long Last => Offset + Bits - 1;

        /// <summary>The number that the lowest bits stand for.</summary>
        public long Wrap(ulong bits) => IsSigned ? (long)bits << (64 - Bits) >> (64 - Bits) : (long)(bits << (64 - Bits) >> (64 - Bits));

        /// <summary>The new value of the field. Null if it does not fit and must not be written.</summary>
        public long? ApplyTo(long old)
        {
            // SET reads a negative value for an unsigned field as a very large one.
            Int128 exact = Verb == Verb.Increment ? (Int128)old + Operand : IsSigned ? (Int128)Operand : (ulong)Operand;
            long max = (long)((1UL << (IsSigned ? Bits - 1 : Bits)) - 1), min = IsSigned ? ~max : 0;
            long nearest = (long)Int128.Clamp(exact, min, max);
            return nearest == exact || Overflow == Overflow.Saturate ? nearest : Overflow == Overflow.Wrap ? Wrap((ulong)exact) : null;
        }
    }
}
