using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.HyperLogLogs;

/// <summary>The commands on strings that hold a HyperLogLog.</summary>
internal static class HyperLogLogCommands
{
    /// <summary>The work of going through all registers.</summary>
    private const int PassSteps = 150;

    public static readonly DataCommand[] All =
    [
        new("pfadd", -2, FastWrite, OneKey, "key [element ...]", "Adds elements to a HyperLogLog.", Add),
        new("pfcount", -2, ReadOnly | PausedAsWrite, AllKeys, "key [key ...]",
            "Estimates the number of distinct elements in HyperLogLogs.", Count),
        new("pfmerge", -2, Write, AllKeys, "destkey [sourcekey ...]", "Adds HyperLogLogs to the first one.", Merge),
        new("pfdebug", 3, Write | Admin, new KeyPositions(2, 2), "<ENCODING | GETREG | TODENSE> key",
            "Shows how a HyperLogLog is stored, or makes it dense.", Debug),
    ];

    private static void Add(ref CommandCall call)
    {
        var value = call.Keys.RentBuffer();
        if (!TryRead(ref call, 1, value)) return;
        bool isDense = HyperLogLogFormat.IsDense(value.Span), isChanged = value.Length == 0;
        var text = new StoredString(call.Keys, call[1]);
        var registers = isDense ? default : NewRegisters(call.Keys);
        if (!isDense && !TryMerge(ref call, value, registers)) return;
        for (int i = 2; i < call.Count; i++)
        {
            call.Keys.Spend(1 + call[i].Length / 256);
            var (index, rank) = HyperLogLog.Observe(call[i]);
            if (isDense) isChanged |= HyperLogLogFormat.RaiseDense(value.Span, index, rank, ref text);
            else if (registers[index] < rank) (registers[index], isChanged) = (rank, true);
        }

        if (isChanged && !isDense)
        {
            HyperLogLogFormat.Write(registers, mustBeDense: false, value);
            Store(ref call, 1, value);
        }

        if (isChanged) call.Keys.Notify(KeyEvent.String, "pfadd"u8, call[1]);
        call.Reply.Integer(isChanged ? 1 : 0);
    }

    /// <summary>Unlike Redis it caches no count in the value: that would turn a read into a replicated write.</summary>
    private static void Count(ref CommandCall call)
    {
        var value = call.Keys.RentBuffer();
        var registers = NewRegisters(call.Keys);
        for (int i = 1; i < call.Count; i++)
        {
            if (!TryRead(ref call, i, value)) return;
            if (call.Count == 2 && value.Length > 0 && HyperLogLogFormat.CachedCount(value.Span) is >= 0 and long cached)
            {
                call.Reply.Integer(cached);
                return;
            }

            if (!TryMerge(ref call, value, registers)) return;
        }

        call.Reply.Integer(HyperLogLog.Estimate(registers));
    }

    private static void Merge(ref CommandCall call)
    {
        var value = call.Keys.RentBuffer();
        var registers = NewRegisters(call.Keys);
        bool isAnyDense = false;
        for (int i = 1; i < call.Count; i++)
        {
            if (!TryRead(ref call, i, value) || !TryMerge(ref call, value, registers)) return;
            isAnyDense |= HyperLogLogFormat.IsDense(value.Span);
        }

        HyperLogLogFormat.Write(registers, isAnyDense, value);
        Store(ref call, 1, value);
        call.Keys.Notify(KeyEvent.String, "pfadd"u8, call[1]);
        call.Reply.Ok();
    }

    private static void Debug(ref CommandCall call)
    {
        var value = call.Keys.RentBuffer();
        if (!TryRead(ref call, 2, value)) return;
        bool wasDense = HyperLogLogFormat.IsDense(value.Span);
        var registers = NewRegisters(call.Keys);
        if (value.Length == 0) call.Fail("ERR The specified key does not exist"u8);
        else if (call.Is(1, "ENCODING"u8)) call.Reply.Simple(wasDense ? "dense"u8 : "sparse"u8);
        else if (!call.Is(1, "GETREG"u8) && !call.Is(1, "TODENSE"u8))
            call.Fail($"ERR Unknown PFDEBUG subcommand '{call.Arguments.Text(1)}'");
        else if (TryMerge(ref call, value, registers))
        {
            if (!wasDense)
            {
                HyperLogLogFormat.Write(registers, mustBeDense: true, value);
                Store(ref call, 2, value);
            }

            if (call.Is(1, "TODENSE"u8)) call.Reply.Integer(wasDense ? 0 : 1);
            else
            {
                call.Reply.ArrayHeader(registers.Length);
                foreach (byte rank in registers) call.Reply.Integer(rank);
            }
        }
    }

    private static Span<byte> NewRegisters(Keyspace keys)
    {
        var registers = keys.RentBuffer().Reserve(HyperLogLog.Registers);
        registers.Clear();
        return registers;
    }

    /// <summary>Leaves the buffer empty if the key does not exist.</summary>
    private static bool TryRead(ref CommandCall call, int index, ByteBuffer value)
    {
        value.Clear();
        return call.TryFindString(index, out _) && (!call.Keys.TryReadString(call[index], value)
            || HyperLogLogFormat.HasValidHeader(value.Span) || call.Fail("WRONGTYPE Key is not a valid HyperLogLog string value."u8));
    }

    private static bool TryMerge(ref CommandCall call, ByteBuffer value, scoped Span<byte> registers)
    {
        call.Keys.Spend(PassSteps);
        return HyperLogLogFormat.TryMerge(value.Span, registers) || call.Fail("INVALIDOBJ Corrupted HLL object detected"u8);
    }

    private static void Store(ref CommandCall call, int index, ByteBuffer value) =>
        call.Keys.SetString(call[index], value.Span, call.Keys.Find(call[index]).ExpiresAt);
}
