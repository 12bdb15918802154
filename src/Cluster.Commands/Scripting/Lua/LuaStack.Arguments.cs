namespace Cluster.Commands.Scripting.Lua;

// Arguments of library functions, with the conversions and errors of Lua 5.1.
internal readonly partial struct LuaStack
{
    public string TypeName(int index) => TypeAt(index) switch
    {
        LuaType.None => "no value",
        LuaType.Nil => "nil",
        LuaType.Boolean => "boolean",
        LuaType.Number => "number",
        LuaType.String => "string",
        LuaType.Table => "table",
        LuaType.Function => "function",
        LuaType.Thread => "thread",
        _ => "userdata",
    };

    public bool IsText(int index) => TypeAt(index) is LuaType.String or LuaType.Number;

    public bool TryNumber(int index, out double value)
    {
        var type = TypeAt(index);
        value = type == LuaType.Number ? Number(index) : 0;
        if (type != LuaType.String) return type == LuaType.Number;
        Spend(Bytes(index).Length / 32);
        return LuaNumbers.TryParse(Bytes(index), out value);
    }

    public double CheckNumber(int index) => TryNumber(index, out double value) ? value : throw Expected(index, "number");

    /// <summary>Drops the fraction. The result is small enough to add two of them.</summary>
    public long CheckInteger(int index) => Math.Clamp((long)CheckNumber(index), long.MinValue / 4, long.MaxValue / 4);

    public long OptionalInteger(int index, long otherwise) => IsAbsent(index) ? otherwise : CheckInteger(index);

    /// <summary>A number is replaced by its text. The index must be positive.</summary>
    public ReadOnlySpan<byte> CheckBytes(int index)
    {
        var type = TypeAt(index);
        if (type == LuaType.String) return Bytes(index);
        if (type != LuaType.Number) throw Expected(index, "string");
        LuaNumbers.PushText(this, Number(index));
        Replace(index);
        return Bytes(index);
    }

    public void CheckAny(int index)
    {
        if (TypeAt(index) == LuaType.None) throw new LuaArgumentException(index, "value expected");
    }

    public void CheckTable(int index)
    {
        if (TypeAt(index) != LuaType.Table) throw Expected(index, "table");
    }

    public void CheckWritableTable(int index)
    {
        CheckTable(index);
        if (LuaNative.lua_getmetatable(Thread, index) == 0) return;
        Push(LuaSlot.ReadOnlyTables);
        PushCopy(index);
        if (Lookup(-2) != LuaType.Nil) throw new LuaException("Attempt to modify a readonly table");
        Pop(3);
    }

    public LuaArgumentException Expected(int index, string type) => new(index, $"{type} expected, got {TypeName(index)}");
}
