namespace Cluster.Commands.Scripting;

/// <summary>Turns the reply of a command that a script has called into a Lua value.</summary>
internal ref struct RespToLua(LuaStack lua, ReadOnlySpan<byte> reply)
{
    private ReadOnlySpan<byte> _rest = reply;

    public int Push()
    {
        char type = (char)_rest[0];
        var line = _rest[1.._rest.IndexOf((byte)'\r')];
        _rest = _rest[(line.Length + 3)..];
        lua.Spend();
        switch (type)
        {
            case '+' or '-' or '(':
                lua.Push(line);
                return lua.Wrap(type == '+' ? "ok"u8 : type == '-' ? "err"u8 : "big_number"u8);
            case ',':
                LuaNumbers.TryParse(line, out double number);
                lua.Push(number);
                return lua.Wrap("double"u8);
            case '#':
                return lua.Push(line[0] == 't');
            case '_':
                return lua.PushNil();
        }

        StrictInteger.TryParse(line, out long count);
        if (type == ':') return lua.Push(count);
        if (count < 0) return lua.Push(false);
        return type is '$' or '=' ? PushString(type, (int)count) : PushAggregate(type, (int)count);
    }

    private int PushString(char type, int length)
    {
        var text = _rest[..length];
        _rest = _rest[(length + 2)..];
        if (type == '$') return lua.Push(text);
        lua.Push(text[4..]);
        lua.Wrap("string"u8);
        lua.Push("format"u8);
        lua.Push(text[..3]);
        lua.SetPair(-3);
        return lua.Wrap("verbatim_string"u8);
    }

    private int PushAggregate(char type, int count)
    {
        if (!lua.TryReserve(3)) throw new LuaException("reached lua stack limit");
        lua.PushTable(items: type == '*' ? count : 0);
        for (int i = 1; i <= count; i++)
        {
            Push();
            if (type == '*')
            {
                lua.SetItem(-2, i);
                continue;
            }

            if (type == '%') Push();
            else lua.Push(true);
            lua.SetPair(-3);
        }

        return type == '*' ? 1 : lua.Wrap(type == '%' ? "map"u8 : "set"u8);
    }
}
