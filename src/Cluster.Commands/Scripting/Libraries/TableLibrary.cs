namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Lua 5.1's `table`, which ignores metamethods and accepts positions outside the array. `sort` is in sandbox.lua.</summary>
internal static class TableLibrary
{
    public static readonly (string, LuaFunction)[] Functions =
        [("insert", Insert), ("remove", Remove), ("concat", Concatenate), ("getn", Count), ("maxn", LargestIndex)];

    private static int Insert(LuaStack lua)
    {
        lua.CheckWritableTable(1);
        if (lua.Top is not (2 or 3)) throw new LuaException("wrong number of arguments to 'insert'");
        long free = lua.Length(1) + 1, position = lua.Top == 2 ? free : lua.CheckInteger(2);
        for (; free > position; free--) Move(lua, free - 1, free);
        lua.SetItem(1, position);
        return 0;
    }

    private static int Remove(LuaStack lua)
    {
        lua.CheckWritableTable(1);
        long last = lua.Length(1), position = lua.OptionalInteger(2, last);
        if (position < 1 || position > last) return 0;
        lua.PushItem(1, position);
        for (; position < last; position++) Move(lua, position + 1, position);
        lua.PushNil();
        lua.SetItem(1, last);
        return 1;
    }

    private static void Move(LuaStack lua, long from, long to)
    {
        if (to % 4 == 0) lua.Spend();
        lua.PushItem(1, from);
        lua.SetItem(1, to);
    }

    private static int Concatenate(LuaStack lua)
    {
        lua.CheckTable(1);
        var separator = lua.IsAbsent(2) ? default : lua.CheckBytes(2);
        for (long i = lua.OptionalInteger(3, 1), last = lua.OptionalInteger(4, lua.Length(1)); i <= last; i++)
        {
            lua.Spend();
            if (lua.PushItem(1, i) is not (LuaType.String or LuaType.Number))
                throw new LuaException($"invalid value ({lua.TypeName(-1)}) at index {i} in table for 'concat'");
            lua.Buffer.Append(lua.CheckBytes(lua.Top));
            if (i < last) lua.Buffer.Append(separator);
            lua.Pop();
        }

        return lua.PushBuffer();
    }

    private static int Count(LuaStack lua)
    {
        lua.CheckTable(1);
        return lua.Push(lua.Length(1));
    }

    private static int LargestIndex(LuaStack lua)
    {
        lua.CheckTable(1);
        double largest = 0;
        for (lua.PushNil(); lua.Next(1); lua.Pop())
            if (lua.TypeAt(-2) == LuaType.Number) largest = Math.Max(largest, lua.Number(-2));
        return lua.Push(largest);
    }
}
