using System.Runtime.InteropServices;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// The C API of the Lua 5.4 library in the KeraLua package. That package's own wrapper allocates for every string.
/// Lua raises errors with longjmp, which must not cross a managed frame. So no function that runs a metamethod is listed, and the
/// allocator never fails while managed code calls these. A function without a GC transition never allocates or calls back.
/// </summary>
internal static unsafe partial class LuaNative
{
    public const int Registry = -1_001_000;
    public const int FirstUpvalue = Registry - 1;
    public const int OutOfMemory = 4;
    public const int FullCollection = 2;
    public const int GenerationalMode = 10;

    private const string Library = "lua54";

    [LibraryImport(Library)]
    public static partial nint lua_newstate(delegate* unmanaged<nint, void*, nuint, nuint, void*> allocator, nint context);

    [LibraryImport(Library)]
    public static partial void lua_close(nint state);

    [LibraryImport(Library)]
    public static partial void luaL_openlibs(nint state);

    [LibraryImport(Library)]
    public static partial int luaL_loadbufferx(nint state, byte* source, nuint length, byte* name, byte* mode);

    [LibraryImport(Library)]
    public static partial int lua_pcallk(nint state, int arguments, int results, int handler, nint context, nint continuation);

    [LibraryImport(Library)]
    public static partial int lua_gc(nint state, int operation, int first = 0, int second = 0);

    [LibraryImport(Library)]
    public static partial void luaL_where(nint state, int level);

    [LibraryImport(Library)]
    public static partial int lua_checkstack(nint state, int slots);

    [LibraryImport(Library)]
    public static partial void lua_toclose(nint state, int index);

    [LibraryImport(Library)]
    public static partial void lua_pushlstring(nint state, byte* bytes, nuint length);

    [LibraryImport(Library)]
    public static partial void lua_pushcclosure(nint state, delegate* unmanaged<nint, int> function, int upvalues);

    [LibraryImport(Library)]
    public static partial void lua_createtable(nint state, int items, int fields);

    [LibraryImport(Library)]
    public static partial void lua_rawset(nint state, int index);

    [LibraryImport(Library)]
    public static partial void lua_rawseti(nint state, int index, long key);

    [LibraryImport(Library)]
    public static partial int lua_next(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial nint lua_setupvalue(nint state, int index, int upvalue);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_rawget(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_rawgeti(nint state, int index, long key);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial ulong lua_rawlen(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_getmetatable(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_gettop(nint state);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_settop(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_copy(nint state, int from, int to);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_type(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial int lua_toboolean(nint state, int index);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial double lua_tonumberx(nint state, int index, int* isNumber);

    /// <summary>Only for strings: it would allocate for a number.</summary>
    [LibraryImport(Library), SuppressGCTransition]
    public static partial byte* lua_tolstring(nint state, int index, nuint* length);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushnil(nint state);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushboolean(nint state, int value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushnumber(nint state, double value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushinteger(nint state, long value);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushlightuserdata(nint state, nint pointer);

    [LibraryImport(Library), SuppressGCTransition]
    public static partial void lua_pushvalue(nint state, int index);
}
