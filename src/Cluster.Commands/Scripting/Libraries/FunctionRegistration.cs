using System.Text;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`redis.register_function`, which a library calls while it loads.</summary>
internal sealed class FunctionRegistration
{
    private const string Name = "redis.register_function";
    private const int FunctionsMax = 1024;
    private const int DescriptionBytesMax = 4096;

    /// <summary>What the loading library has registered. Null when none loads.</summary>
    public List<FunctionInfo>? Registered { get; set; }

    /// <summary>The key in <see cref="LuaSlot.Compiled"/> of the table that takes the callbacks, in the order of registration.</summary>
    public long Callbacks { get; set; }

    public (string, LuaFunction)[] Functions => [("register_function", Register)];

    private static string? TextAt(LuaStack lua, int index)
    {
        if (!lua.IsText(index)) return null;
        var text = lua.CheckBytes(index);
        return Encoding.Latin1.GetString(text[..Math.Min(text.Length, DescriptionBytesMax)]);
    }

    /// <summary>Leaves the callback at index 2.</summary>
    private static FunctionInfo ReadPositional(LuaStack lua)
    {
        string name = TextAt(lua, 1) ?? throw new ScriptException($"first argument to {Name} must be a string");
        if (lua.TypeAt(2) != LuaType.Function) throw new ScriptException($"second argument to {Name} must be a function");
        return new FunctionInfo(name, null, ScriptFlags.None);
    }

    /// <summary>Leaves the callback at index 2.</summary>
    private static FunctionInfo ReadNamed(LuaStack lua)
    {
        if (lua.TypeAt(1) != LuaType.Table)
        {
            throw new ScriptException(
                $"calling {Name} with a single argument is only applicable to Lua table (representing named arguments).");
        }

        string? name = null, description = null;
        var flags = ScriptFlags.None;
        lua.Top = 2;
        for (lua.PushNil(); lua.Next(1); lua.Top = 3)
        {
            if (lua.TypeAt(3) != LuaType.String) throw new ScriptException($"named argument key given to {Name} is not a string");
            switch (TextAt(lua, 3)!.ToLowerInvariant())
            {
                case "function_name":
                    name = TextAt(lua, 4) ?? throw new ScriptException($"function_name argument given to {Name} must be a string");
                    break;
                case "description":
                    description = TextAt(lua, 4) ?? throw new ScriptException($"description argument given to {Name} must be a string");
                    break;
                case "callback":
                    if (lua.TypeAt(4) != LuaType.Function)
                        throw new ScriptException($"callback argument given to {Name} must be a function");
                    lua.Replace(2);
                    break;
                case "flags":
                    flags = ReadFlags(lua, 4);
                    break;
                default:
                    throw new ScriptException($"unknown argument given to {Name}");
            }
        }

        if (name is null) throw new ScriptException($"{Name} must get a function name argument");
        if (lua.IsAbsent(2)) throw new ScriptException($"{Name} must get a callback argument");
        return new FunctionInfo(name, description, flags);
    }

    private static ScriptFlags ReadFlags(LuaStack lua, int table)
    {
        if (lua.TypeAt(table) != LuaType.Table)
            throw new ScriptException($"flags argument to {Name} must be a table representing function flags");
        var flags = ScriptFlags.None;
        for (int i = 1; lua.PushItem(table, i) != LuaType.Nil; i++, lua.Pop())
        {
            lua.Spend();
            var flag = Shebang.FlagOf(TextAt(lua, lua.Top)?.ToLowerInvariant() ?? "");
            flags |= flag != ScriptFlags.None ? flag : throw new ScriptException("unknown flag given");
        }

        return flags;
    }

    private int Register(LuaStack lua)
    {
        try
        {
            if (Registered is null) throw new ScriptException($"{Name} can only be called on FUNCTION LOAD command");
            if (lua.Top is not (1 or 2)) throw new ScriptException($"wrong number of arguments to {Name}");
            var function = lua.Top == 1 ? ReadNamed(lua) : ReadPositional(lua);
            if (!Shebang.IsName(function.Name)) throw new ScriptException(Shebang.NameRule);
            if (Registered.Exists(other => Ascii.EqualsIgnoreCase(other.Name, function.Name)))
                throw new ScriptException("Function already exists in the library");
            if (Registered.Count == FunctionsMax) throw new ScriptException($"a library may have at most {FunctionsMax} functions");
            Registered.Add(function);
        }
        catch (ScriptException error)
        {
            return RedisLibrary.Fail(lua, error.Message);
        }

        lua.Push(LuaSlot.Compiled);
        lua.PushItem(-1, Callbacks);
        lua.PushCopy(2);
        lua.SetItem(-2, Registered.Count);
        return 0;
    }
}
