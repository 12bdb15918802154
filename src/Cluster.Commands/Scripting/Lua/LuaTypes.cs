namespace Cluster.Commands.Scripting.Lua;

/// <summary>The values are those of Lua's C API.</summary>
internal enum LuaType
{
    None = -1,
    Nil,
    Boolean,

    /// <summary>A light userdata. The only one is `cjson.null`.</summary>
    Null,
    Number,
    String,
    Table,
    Function,
    Userdata,
    Thread,
}

/// <summary>The values that managed code keeps in Lua's registry. Lua itself uses only positive keys.</summary>
internal enum LuaSlot
{
    /// <summary>The error that <see cref="Raiser"/> raises.</summary>
    Error = -1,
    Raiser = -2,
    Format = -3,
    ReadOnlyTables = -4,
    ErrorHandler = -5,
    ToText = -6,
    Modulo = -7,
    ScriptEnvironment = -8,
    ScriptGlobals = -9,
    LibraryEnvironment = -10,
    LoadingGlobals = -11,
    FunctionGlobals = -12,
    Index = -13,
    Ordered = -14,
    Pack = -15,
    Rare = -16,

    /// <summary>A table of the compiled scripts and libraries, by number.</summary>
    Compiled = -17,
}

/// <summary>Takes its arguments from the stack, pushes its results and returns their number.</summary>
internal delegate int LuaFunction(LuaStack lua);

/// <summary>An error that the script sees, and may catch with pcall.</summary>
internal sealed class LuaException(string message) : Exception(message);

/// <summary>The function's name is added when the error is raised.</summary>
internal sealed class LuaArgumentException(int argument, string message) : Exception(message)
{
    public int Argument { get; } = argument;
}
