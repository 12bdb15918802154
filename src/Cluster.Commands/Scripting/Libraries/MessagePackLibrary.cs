namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`cmsgpack`. As in Redis it knows neither the binary nor the extension types; a string may hold any bytes.</summary>
internal sealed class MessagePackLibrary(PairSorter sorter)
{
    /// <summary>A deeper table is packed as nil, which also ends cycles.</summary>
    private const int DepthMax = 16;

    public (string, LuaFunction)[] Functions =>
    [
        ("pack", Pack),
        ("unpack", lua => Unpack(lua, limit: 0, offset: 0)),
        ("unpack_one", lua => Unpack(lua, limit: 1, lua.OptionalInteger(2, 0))),
        ("unpack_limit", lua => Unpack(lua, lua.CheckInteger(2), lua.OptionalInteger(3, 0))),
    ];

    /// <summary>With a limit or an offset, the first result is the next offset, or -1 at the end.</summary>
    private static int Unpack(LuaStack lua, long limit, long offset)
    {
        var packed = lua.CheckBytes(1);
        if (offset < 0 || limit < 0) throw new LuaException($"Invalid request to unpack with offset of {offset} and limit of {limit}.");
        if (offset > packed.Length) throw new LuaException($"Start offset {offset} greater than input length {packed.Length}.");
        bool takesAll = limit == 0 && offset == 0;
        lua.Top = 2;
        var decoder = new MessagePackDecoder(lua, packed[(int)offset..]);
        for (long count = 0; decoder.Remaining > 0 && (takesAll || count < limit); count++) decoder.PushValue();
        if (takesAll) return lua.Top - 2;
        lua.Push(decoder.Remaining == 0 ? -1 : packed.Length - decoder.Remaining);
        lua.Replace(2);
        return lua.Top - 1;
    }

    private static void WriteCode(LuaStack lua, int code, long value, int bytes)
    {
        var to = lua.Buffer.Reserve(1 + bytes);
        to[0] = (byte)code;
        for (int i = bytes; i > 0; i--, value >>= 8) to[i] = (byte)value;
    }

    /// <summary>The code for 32 bits follows that for 16.</summary>
    private static void WriteLength(LuaStack lua, int length, int shortCode, int shortMax, int code16)
    {
        if (length <= shortMax) lua.Buffer.Append((byte)(shortCode | length));
        else if (length <= ushort.MaxValue) WriteCode(lua, code16, length, 2);
        else WriteCode(lua, code16 + 1, length, 4);
    }

    private static void WriteNumber(LuaStack lua, double number)
    {
        if (!CNumbers.IsInt64(number))
        {
            if ((float)number == number) WriteCode(lua, 0xca, BitConverter.SingleToInt32Bits((float)number), 4);
            else WriteCode(lua, 0xcb, BitConverter.DoubleToInt64Bits(number), 8);
            return;
        }

        long value = (long)number;
        int width = value switch
        {
            >= sbyte.MinValue and <= byte.MaxValue => 0,
            >= short.MinValue and <= ushort.MaxValue => 1,
            >= int.MinValue and <= uint.MaxValue => 2,
            _ => 3,
        };
        if (value is >= -32 and <= 127) lua.Buffer.Append((byte)value);
        else WriteCode(lua, (value < 0 ? 0xd0 : 0xcc) + width, value, 1 << width);
    }

    private int Pack(LuaStack lua)
    {
        if (lua.Top == 0) throw new LuaArgumentException(0, "MessagePack pack needs input.");
        if (!lua.TryReserve(3 * DepthMax)) throw new LuaArgumentException(0, "Too many arguments for MessagePack pack.");
        sorter.Clear();
        for (int i = 1, count = lua.Top; i <= count; i++)
        {
            lua.PushCopy(i);
            WriteAndPop(lua, depth: 0);
        }

        return lua.PushBuffer();
    }

    private void WriteAndPop(LuaStack lua, int depth)
    {
        lua.Spend();
        switch (lua.TypeAt(-1))
        {
            case LuaType.Boolean:
                lua.Buffer.Append(lua.IsTrue(-1) ? (byte)0xc3 : (byte)0xc2);
                break;
            case LuaType.Number:
                WriteNumber(lua, lua.Number(-1));
                break;
            case LuaType.String:
                var text = lua.Bytes(-1);
                if (text.Length is > 31 and <= byte.MaxValue) WriteCode(lua, 0xd9, text.Length, 1);
                else WriteLength(lua, text.Length, 0xa0, 31, 0xda);
                lua.Buffer.Append(text);
                break;
            case LuaType.Table when depth < DepthMax:
                WriteTable(lua, depth + 1);
                break;
            default:
                lua.Buffer.Append(0xc0);
                break;
        }

        lua.Pop();
    }

    private void WriteTable(LuaStack lua, int depth)
    {
        int count = 0;
        double largest = 0;
        for (lua.PushNil(); lua.Next(-2); lua.Pop(), count++)
        {
            double key = lua.TypeAt(-2) == LuaType.Number ? lua.Number(-2) : 0;
            largest = Math.Max(largest, key >= 1 && double.IsInteger(key) ? key : double.PositiveInfinity);
        }

        if (largest == count)
        {
            WriteLength(lua, count, 0x90, 15, 0xdc);
            for (int i = 1; i <= count; i++)
            {
                lua.PushItem(-1, i);
                WriteAndPop(lua, depth);
            }

            return;
        }

        WriteLength(lua, count, 0x80, 15, 0xde);
        int mark = sorter.Mark;
        for (lua.PushNil(); lua.Next(-2);)
        {
            int start = lua.Buffer.Length;
            lua.PushCopy(-2);
            WriteAndPop(lua, depth);
            WriteAndPop(lua, depth);
            sorter.Add(start);
        }

        sorter.Sort(lua, mark);
    }
}
