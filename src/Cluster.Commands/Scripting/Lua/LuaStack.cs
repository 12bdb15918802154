using System.Runtime.CompilerServices;
using System.Text;
using static Cluster.Commands.Scripting.Lua.LuaNative;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// The stack of the running Lua function. Indexes start at 1; negative ones count from the top. Tables are accessed without their
/// metamethods. The bytes of a string are valid while it is on the stack. Managed text holds one byte in each character.
/// </summary>
internal readonly unsafe partial struct LuaStack(LuaRuntime runtime, nint thread)
{
    /// <summary>As in Lua 5.1, a library function returns at most this many values.</summary>
    public const int ResultsMax = 8000;

    private const int NestingMax = 2000;

    public LuaRuntime Runtime => runtime;

    public nint Thread => thread;

    public ByteBuffer Buffer => runtime.Buffer;

    public int Top
    {
        get => lua_gettop(thread);
        set => lua_settop(thread, value);
    }

    public void Spend(long steps = 1) => runtime.Spend(steps);

    /// <summary>Counts the work of passing over that many bytes.</summary>
    public void SpendBytes(long bytes) => runtime.Spend(1 + bytes / 128);

    public void Pop(int count = 1) => lua_settop(thread, -count - 1);

    /// <summary>A function starts with room for 20 values. This also checks the thread's own stack.</summary>
    public bool TryReserve(int slots) => RuntimeHelpers.TryEnsureSufficientExecutionStack() && lua_checkstack(thread, slots + 8) != 0;

    /// <summary>Enters a level of nested data. Deep levels count as much work, because an exception is slow to unwind them.</summary>
    public bool TryNest(int depth)
    {
        Spend(depth / 16);
        return depth <= NestingMax && TryReserve(3);
    }

    public void ReserveResults(long count, string error)
    {
        if (count > ResultsMax || !TryReserve((int)count)) throw new LuaException(error);
        Spend(count / 8);
    }

    public LuaType TypeAt(int index) => (LuaType)lua_type(thread, index);

    public bool IsAbsent(int index) => TypeAt(index) is LuaType.None or LuaType.Nil;

    public bool IsTrue(int index) => lua_toboolean(thread, index) != 0;

    /// <summary>The value must be a number.</summary>
    public double Number(int index) => lua_tonumberx(thread, index, null);

    /// <summary>The value must be a string.</summary>
    public ReadOnlySpan<byte> Bytes(int index)
    {
        nuint length;
        byte* bytes = lua_tolstring(thread, index, &length);
        return new ReadOnlySpan<byte>(bytes, (int)length);
    }

    public int Length(int table) => (int)Math.Min(lua_rawlen(thread, table), int.MaxValue - 1);

    // Each Push returns the number of values that it pushed, so that a function can end with it.
    public int PushNil()
    {
        lua_pushnil(thread);
        return 1;
    }

    public int PushNull()
    {
        lua_pushlightuserdata(thread, 0);
        return 1;
    }

    public int Push(bool value)
    {
        lua_pushboolean(thread, value ? 1 : 0);
        return 1;
    }

    public int Push(double value)
    {
        lua_pushnumber(thread, value);
        return 1;
    }

    public int Push(scoped ReadOnlySpan<byte> value)
    {
        fixed (byte* bytes = value) lua_pushlstring(thread, bytes, (nuint)value.Length);
        return 1;
    }

    public int Push(string value) => Push(Encoding.Latin1.GetBytes(value));

    public void Push(LuaSlot slot) => _ = lua_rawgeti(thread, Registry, (long)slot);

    /// <summary>Pushes what the running function has written to <see cref="Buffer"/>, and removes it there.</summary>
    public int PushBuffer()
    {
        Push(Buffer.Span[runtime.BufferStart..]);
        Buffer.Truncate(runtime.BufferStart);
        return 1;
    }

    public void PushCopy(int index) => lua_pushvalue(thread, index);

    /// <summary>A Lua 5.4 integer. Scripts get only floats.</summary>
    public void PushInteger(long value) => lua_pushinteger(thread, value);

    public void PushTable(int items = 0, int fields = 0) => lua_createtable(thread, items, fields);

    /// <summary>Pushes a table with that one field. Its value is popped.</summary>
    public int Wrap(ReadOnlySpan<byte> field)
    {
        PushTable(fields: 1);
        Push(field);
        PushCopy(-3);
        lua_rawset(thread, -3);
        Replace(-2);
        return 1;
    }

    /// <summary>Pops a value into that place.</summary>
    public void Replace(int index)
    {
        lua_copy(thread, -1, index);
        Pop();
    }

    /// <summary>Pops a value into the slot.</summary>
    public void Store(LuaSlot slot) => lua_rawseti(thread, Registry, (long)slot);

    public LuaType PushItem(int table, long key) => (LuaType)lua_rawgeti(thread, table, key);

    public LuaType PushField(int table, ReadOnlySpan<byte> name)
    {
        Push(name);
        return Lookup(table < 0 ? table - 1 : table);
    }

    /// <summary>Replaces the key on the top by its value.</summary>
    public LuaType Lookup(int table) => (LuaType)lua_rawget(thread, table);

    /// <summary>Pops the value.</summary>
    public void SetItem(int table, long key) => lua_rawseti(thread, table, key);

    /// <summary>Pops a value and the key below it.</summary>
    public void SetPair(int table)
    {
        var key = TypeAt(-2);
        if (key == LuaType.Nil) throw new LuaException("table index is nil");
        if (key == LuaType.Number && double.IsNaN(Number(-2))) throw new LuaException("table index is NaN");
        lua_rawset(thread, table);
    }

    /// <summary>Pops a key, at first nil, and pushes the next key and its value. The table must not change meanwhile.</summary>
    public bool Next(int table)
    {
        Spend();
        return lua_next(thread, table) != 0;
    }

    /// <summary>Pushes a table of the functions.</summary>
    public void PushLibrary((string Name, LuaFunction Body)[] functions)
    {
        PushTable(fields: functions.Length);
        foreach (var (name, body) in functions)
        {
            Push(name);
            runtime.PushFunction(name, body);
            SetPair(-3);
        }
    }

    /// <summary>Compiles Lua 5.4 text, never bytecode. Pushes the function, or the error if it returns false.</summary>
    public bool TryLoad(ReadOnlySpan<byte> source, ReadOnlySpan<byte> name)
    {
        fixed (byte* text = source, terminatedName = (byte[])[.. name, 0], mode = "t\0"u8)
            return luaL_loadbufferx(thread, text, (nuint)source.Length, terminatedName, mode) == 0;
    }

    /// <summary>Pops the table that a loaded chunk is to use for its globals.</summary>
    public void SetEnvironment(int chunk) => lua_setupvalue(thread, chunk, 1);

    /// <inheritdoc cref="LuaRuntime.TryCall"/>
    public bool TryCall(int arguments, int results, int handler = 0) => runtime.TryCall(thread, arguments, results, handler);

    /// <summary>For functions that raise only strings.</summary>
    public void Call(int arguments, int results)
    {
        if (!TryCall(arguments, results)) throw new LuaException(Encoding.Latin1.GetString(Bytes(-1)));
    }

    /// <summary>
    /// Raises the value on the top as an error. The running function must return the result at once. Lua then closes a value whose
    /// metamethod raises the error, so the longjmp starts after the managed frames are gone.
    /// </summary>
    public int Raise()
    {
        Store(LuaSlot.Error);
        Top = 0;
        Push(LuaSlot.Raiser);
        lua_toclose(thread, 1);
        return 0;
    }
}
