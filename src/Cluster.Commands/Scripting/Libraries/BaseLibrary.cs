using System.Text;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>The basic functions of Lua 5.1 that differ from those of 5.4, and what sandbox.lua needs from its host.</summary>
internal static class BaseLibrary
{
    /// <summary>Lua orders strings piece by piece between their zero bytes, which is slow if they have many.</summary>
    private const int OrderedBytesPerStep = 16;

    public static readonly (string, LuaFunction)[] Functions =
    [
        ("tonumber", ToNumber),
        ("tostring", ToText),
        ("unpack", Unpack),
        ("collectgarbage", CollectGarbage),
        ("gcinfo", lua => lua.Push(lua.Runtime.MemoryBytes / 1024)),
        ("compile", Compile),
        ("numberText", lua => LuaNumbers.PushText(lua, lua.Number(1))),
        ("chargeOrdering", ChargeOrdering),

        // The runtime does the check before every call.
        ("stopIfAborted", _ => 0),
    ];

    private static int ChargeOrdering(LuaStack lua)
    {
        lua.Spend(lua.Bytes(1).Length / OrderedBytesPerStep);
        return 0;
    }

    private static int ToNumber(LuaStack lua)
    {
        lua.CheckAny(1);
        long radix = lua.OptionalInteger(2, 10);
        if (radix == 10) return lua.TryNumber(1, out double number) ? lua.Push(number) : lua.PushNil();
        if (radix is < 2 or > 36) throw new LuaArgumentException(2, "base out of range");
        lua.Spend(lua.CheckBytes(1).Length / 32);
        return LuaNumbers.TryParse(lua.Bytes(1), (int)radix, out double value) ? lua.Push(value) : lua.PushNil();
    }

    private static int ToText(LuaStack lua)
    {
        lua.CheckAny(1);
        lua.Top = 1;
        switch (lua.TypeAt(1))
        {
            case LuaType.String: return 1;
            case LuaType.Number: return LuaNumbers.PushText(lua, lua.Number(1));
            case LuaType.Nil: return lua.Push("nil"u8);
            case LuaType.Boolean: return lua.Push(lua.IsTrue(1) ? "true"u8 : "false"u8);
            default:
                lua.Push(LuaSlot.Format);
                lua.Push(lua.TypeName(1) + ": %p");
                lua.PushCopy(1);
                lua.Call(2, 1);
                return 1;
        }
    }

    private static int Unpack(LuaStack lua)
    {
        lua.CheckTable(1);
        long first = lua.OptionalInteger(2, 1), last = lua.OptionalInteger(3, lua.Length(1));
        if (first > last) return 0;
        lua.ReserveResults(last - first + 1, "too many results to unpack");
        for (long i = first; i <= last; i++) lua.PushItem(1, i);
        return (int)(last - first + 1);
    }

    /// <summary>The collector's settings stay as they are, because later scripts share the state.</summary>
    private static int CollectGarbage(LuaStack lua)
    {
        string option = lua.IsAbsent(1) ? "collect" : Encoding.Latin1.GetString(lua.CheckBytes(1)[..Math.Min(lua.Bytes(1).Length, 32)]);
        if (option is "collect" or "step") lua.Runtime.CollectGarbage();
        return option switch
        {
            "count" => lua.Push(lua.Runtime.MemoryBytes / 1024.0),
            "step" => lua.Push(true),
            "collect" or "stop" or "restart" or "setpause" or "setstepmul" => lua.Push(0.0),
            _ => throw new LuaArgumentException(1, $"invalid option '{option}'"),
        };
    }

    /// <summary>Takes the source, the chunk's name or nil, and the globals.</summary>
    private static int Compile(LuaStack lua)
    {
        var source = lua.CheckBytes(1);
        var name = lua.IsAbsent(2) ? source : lua.CheckBytes(2);
        string shown = Encoding.Latin1.GetString(name[..Math.Min(name.Length, 40)]).Split('\n')[0];
        if (LuaSandbox.TryCompile(lua, source, shown is ['=' or '@', .. var plain] ? plain : $"[string \"{shown}\"]")) return 1;
        lua.PushNil();
        lua.PushCopy(-2);
        return 2;
    }
}
