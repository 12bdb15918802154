namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Pushes packed values one after the other.</summary>
internal ref struct MessagePackDecoder(LuaStack lua, ReadOnlySpan<byte> packed)
{
    private ReadOnlySpan<byte> _rest = packed;

    public readonly int Remaining => _rest.Length;

    public int PushValue(int depth = 0)
    {
        lua.Spend();
        if (lua.Top > LuaStack.ResultsMax || !lua.TryNest(depth))
            throw new LuaException("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)");
        byte code = Take(1)[0];
        return code switch
        {
            < 0x80 or >= 0xe0 => lua.Push((sbyte)code),
            < 0x90 => PushMap(code & 15, depth + 1),
            < 0xa0 => PushArray(code & 15, depth + 1),
            < 0xc0 => lua.Push(Take(code & 31)),
            0xc0 => lua.PushNil(),
            0xc2 or 0xc3 => lua.Push(code == 0xc3),
            0xca => lua.Push(BitConverter.Int32BitsToSingle((int)Bits(4))),
            0xcb => lua.Push(BitConverter.Int64BitsToDouble(Bits(8))),
            >= 0xcc and <= 0xcf => lua.Push((ulong)Bits(1 << (code - 0xcc))),
            >= 0xd0 and <= 0xd3 => lua.Push(Signed(1 << (code - 0xd0))),
            >= 0xd9 and <= 0xdb => lua.Push(Take(Bits(1 << (code - 0xd9)))),
            0xdc or 0xdd => PushArray(Bits(2 << (code - 0xdc)), depth + 1),
            0xde or 0xdf => PushMap(Bits(2 << (code - 0xde)), depth + 1),
            _ => throw new LuaException("Bad data format in input."),
        };
    }

    private int PushArray(long count, int depth)
    {
        lua.PushTable(items: (int)Math.Min(count, 64));
        for (long i = 1; i <= count; i++)
        {
            PushValue(depth);
            lua.SetItem(-2, i);
        }

        return 1;
    }

    private int PushMap(long count, int depth)
    {
        lua.PushTable(fields: (int)Math.Min(count, 64));
        for (; count > 0; count--)
        {
            PushValue(depth);
            PushValue(depth);
            lua.SetPair(-3);
        }

        return 1;
    }

    private long Signed(int bytes) => Bits(bytes) << (64 - 8 * bytes) >> (64 - 8 * bytes);

    private long Bits(int bytes)
    {
        long bits = 0;
        foreach (byte next in Take(bytes)) bits = (bits << 8) | next;
        return bits;
    }

    private ReadOnlySpan<byte> Take(long count)
    {
        if (count > _rest.Length) throw new LuaException("Missing bytes in input.");
        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }
}
