namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Lua 5.1's `string` without its patterns. Unlike that of 5.4, it accepts fractions where it needs integers.</summary>
internal static class StringLibrary
{
    public static readonly (string, LuaFunction)[] Functions =
    [
        ("len", lua => lua.Push(lua.CheckBytes(1).Length)),
        ("sub", lua => lua.Push(Slice(lua.CheckBytes(1), lua.CheckInteger(2), lua.OptionalInteger(3, -1)))),
        ("lower", lua => SwitchCase(lua, 'A')),
        ("upper", lua => SwitchCase(lua, 'a')),
        ("reverse", Reverse),
        ("rep", Repeat),
        ("byte", Codes),
        ("char", FromCodes),
        ("format", Format),
    ];

    /// <summary>A negative position counts from the end.</summary>
    public static long Position(long position, int length) => position >= 0 ? position : Math.Max(length + position + 1, 0);

    private static ReadOnlySpan<byte> Slice(ReadOnlySpan<byte> text, long first, long last)
    {
        first = Math.Max(Position(first, text.Length), 1);
        last = Math.Min(Position(last, text.Length), text.Length);
        return first > last ? default : text[((int)first - 1)..(int)last];
    }

    private static Span<byte> Copy(LuaStack lua)
    {
        var text = lua.CheckBytes(1);
        lua.SpendBytes(text.Length);
        var copy = lua.Buffer.Reserve(text.Length);
        text.CopyTo(copy);
        return copy;
    }

    private static int SwitchCase(LuaStack lua, char firstLetter)
    {
        foreach (ref byte next in Copy(lua))
            if ((uint)(next - firstLetter) < 26) next ^= 0x20;
        return lua.PushBuffer();
    }

    private static int Reverse(LuaStack lua)
    {
        Copy(lua).Reverse();
        return lua.PushBuffer();
    }

    private static int Repeat(LuaStack lua)
    {
        var text = lua.CheckBytes(1);
        long length = text.Length * Math.Clamp(lua.CheckInteger(2), 0, int.MaxValue);
        if (length > LuaRuntime.MemoryBytesMax) throw LuaRuntime.TooMuchMemory();
        var all = lua.Buffer.Reserve((int)length);
        if (length > 0) text.CopyTo(all);
        for (int done = text.Length; done < length; done *= 2) all[..Math.Min(done, all.Length - done)].CopyTo(all[done..]);
        return lua.PushBuffer();
    }

    private static int Codes(LuaStack lua)
    {
        long first = lua.OptionalInteger(2, 1);
        var codes = Slice(lua.CheckBytes(1), first, lua.OptionalInteger(3, first));
        lua.ReserveResults(codes.Length, "stack overflow (string slice too long)");
        foreach (byte code in codes) lua.Push(code);
        return codes.Length;
    }

    private static int FromCodes(LuaStack lua)
    {
        for (int i = 1, count = lua.Top; i <= count; i++)
        {
            long code = lua.CheckInteger(i);
            lua.Buffer.Append(code is >= 0 and <= 255 ? (byte)code : throw new LuaArgumentException(i, "invalid value"));
        }

        lua.Spend(lua.Top / 4);
        return lua.PushBuffer();
    }

    /// <summary>Converts the arguments as Lua 5.1 does, and leaves the formatting to the native function.</summary>
    private static int Format(LuaStack lua)
    {
        var rest = lua.CheckBytes(1);
        int count = lua.Top, used = 1;
        lua.SpendBytes(rest.Length);
        if (!lua.TryReserve(count)) throw new LuaException("stack overflow");
        lua.Push(LuaSlot.Format);
        lua.PushCopy(1);
        while (rest.IndexOf((byte)'%') is >= 0 and var percent)
        {
            lua.Spend(2);
            lua.Buffer.Append(rest[..(percent + 1)]);
            var options = rest[(percent + 1)..];
            rest = options.TrimStart("-+ #0123456789."u8);
            char conversion = rest.IsEmpty ? ' ' : (char)rest[0];
            if (conversion != '%')
            {
                if (++used > count) throw new LuaArgumentException(used, "no value");
                PushConverted(lua, used, conversion);
            }

            AppendConversion(lua, options[..^rest.Length], conversion);
            rest = rest[1..];
        }

        lua.Buffer.Append(rest);
        lua.PushBuffer();
        lua.Replace(count + 2);
        lua.Call(used, 1);
        return 1;
    }

    /// <summary>Leaves out the flags that C ignores, because Lua 5.4 refuses them.</summary>
    private static void AppendConversion(LuaStack lua, ReadOnlySpan<byte> options, char conversion)
    {
        var ignored = conversion switch
        {
            'd' or 'i' => "#"u8,
            'u' => "#+ "u8,
            'o' or 'x' or 'X' => "+ "u8,
            'c' or 's' => "#+ 0"u8,
            'q' => "#+ 0-"u8,
            _ => default,
        };
        var size = options.TrimStart("#+ 0-"u8);
        foreach (byte flag in options[..^size.Length])
            if (!ignored.Contains(flag)) lua.Buffer.Append(flag);
        if (conversion != 'q') lua.Buffer.Append(conversion == 'c' && size.IndexOf((byte)'.') is >= 0 and var point ? size[..point] : size);
        lua.Buffer.Append((byte)conversion);
    }

    private static void PushConverted(LuaStack lua, int argument, char conversion)
    {
        switch (conversion)
        {
            case 'c' or 'd' or 'i':
                lua.PushInteger(CNumbers.ToInt64(lua.CheckNumber(argument)));
                break;
            case 'o' or 'u' or 'x' or 'X':
                lua.PushInteger(CNumbers.ToBits(lua.CheckNumber(argument)));
                break;
            case 'e' or 'E' or 'f' or 'g' or 'G':
                lua.Push(lua.CheckNumber(argument));
                break;
            case 's' or 'q':
                lua.SpendBytes(lua.CheckBytes(argument).Length);
                lua.PushCopy(argument);
                break;
            default:
                throw new LuaException($"invalid option '%{conversion}' to 'format'");
        }
    }
}
