using System.Text;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>Sets up a Lua state for scripts with sandbox.lua, and compiles scripts into it.</summary>
internal static class LuaSandbox
{
    private static readonly byte[] Source = ReadSource();

    /// <summary>In the order in which sandbox.lua returns them.</summary>
    private static readonly LuaSlot[] Results =
    [
        LuaSlot.Raiser, LuaSlot.Format, LuaSlot.ReadOnlyTables, LuaSlot.ErrorHandler, LuaSlot.ToText, LuaSlot.Modulo,
        LuaSlot.ScriptEnvironment, LuaSlot.ScriptGlobals, LuaSlot.LibraryEnvironment, LuaSlot.LoadingGlobals, LuaSlot.FunctionGlobals,
        LuaSlot.Index, LuaSlot.Ordered, LuaSlot.Pack, LuaSlot.Rare,
    ];

    public static void Install(LuaStack lua, (string Name, (string, LuaFunction)[] Functions)[] libraries)
    {
        LuaNative.luaL_openlibs(lua.Thread);
        if (!lua.TryLoad(Source, "=sandbox"u8)) throw new InvalidOperationException(Encoding.Latin1.GetString(lua.Bytes(-1)));
        lua.PushTable(fields: libraries.Length);
        foreach (var (name, functions) in libraries)
        {
            lua.Push(name);
            lua.PushLibrary(functions);
            lua.SetPair(-3);
        }

        lua.PushNull();
        lua.PushInteger((long)LuaSlot.Error);
        lua.Call(3, Results.Length);
        for (int i = Results.Length - 1; i >= 0; i--) lua.Store(Results[i]);
    }

    /// <summary>Replaces the globals on the top by the function of that Lua 5.1 source, or by the error if it returns false.</summary>
    public static bool TryCompile(LuaStack lua, ReadOnlySpan<byte> source, string name)
    {
        int environment = lua.Top;
        try
        {
            // Lua's compiler cannot be interrupted, and takes quadratic time for a chain of elseif.
            long length = Math.Min(source.Length, LuaTranslator.SourceBytesMax);
            lua.Spend(length / 2 + length * length / 20_000);
            if (!lua.TryLoad(LuaTranslator.Translate(source, name), Encoding.Latin1.GetBytes("@" + name))) return false;
            lua.PushCopy(environment);
            lua.SetEnvironment(-2);
            lua.Push(LuaSlot.ToText);
            lua.Push(LuaSlot.Modulo);
            lua.Push(LuaSlot.Ordered);
            lua.Push(LuaSlot.Pack);
            lua.Push(LuaSlot.Rare);
            return lua.TryCall(5, 1);
        }
        catch (LuaException error)
        {
            lua.Push(error.Message);
            return false;
        }
        finally
        {
            if (lua.Top > environment) lua.Replace(environment);
        }
    }

    /// <summary>Decides which globals the code of libraries sees.</summary>
    public static void ShowToLibraries(LuaStack lua, LuaSlot globals)
    {
        lua.Push(LuaSlot.LibraryEnvironment);
        _ = LuaNative.lua_getmetatable(lua.Thread, -1);
        lua.Push("__index"u8);
        lua.Push(globals);
        lua.SetPair(-3);
        lua.Pop(2);
    }

    private static byte[] ReadSource()
    {
        using var stream = typeof(LuaSandbox).Assembly.GetManifestResourceStream("sandbox.lua")!;
        byte[] bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }
}
