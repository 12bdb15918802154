using System.Buffers.Binary;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`bit`: operations on signed 32-bit integers.</summary>
internal static class BitLibrary
{
    public static readonly (string, LuaFunction)[] Functions =
    [
        ("tobit", lua => lua.Push(Bits(lua, 1))),
        ("bnot", lua => lua.Push(~Bits(lua, 1))),
        ("bswap", lua => lua.Push(BinaryPrimitives.ReverseEndianness(Bits(lua, 1)))),
        ("band", lua => Fold(lua, (a, b) => a & b)),
        ("bor", lua => Fold(lua, (a, b) => a | b)),
        ("bxor", lua => Fold(lua, (a, b) => a ^ b)),
        ("lshift", lua => lua.Push(Bits(lua, 1) << Bits(lua, 2))),
        ("rshift", lua => lua.Push(Bits(lua, 1) >>> Bits(lua, 2))),
        ("arshift", lua => lua.Push(Bits(lua, 1) >> Bits(lua, 2))),
        ("rol", lua => lua.Push(int.RotateLeft(Bits(lua, 1), Bits(lua, 2)))),
        ("ror", lua => lua.Push(int.RotateRight(Bits(lua, 1), Bits(lua, 2)))),
        ("tohex", ToHex),
    ];

    /// <summary>Adding 2^52 + 2^51 rounds the number and leaves it, modulo 2^32, in the low bits.</summary>
    private static int Bits(LuaStack lua, int index) => (int)BitConverter.DoubleToInt64Bits(lua.CheckNumber(index) + (3L << 51));

    private static int Fold(LuaStack lua, Func<int, int, int> operation)
    {
        int result = Bits(lua, 1);
        lua.Spend(lua.Top / 4);
        for (int i = 2; i <= lua.Top; i++) result = operation(result, Bits(lua, i));
        return lua.Push(result);
    }

    private static int ToHex(LuaStack lua)
    {
        long digits = lua.TypeAt(2) == LuaType.None ? 8 : Bits(lua, 2);
        Span<byte> text = stackalloc byte[8];
        Bits(lua, 1).TryFormat(text, out _, digits < 0 ? "X8" : "x8");
        return lua.Push(text[^(int)Math.Min(Math.Abs(digits), 8)..]);
    }
}
