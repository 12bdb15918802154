namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Lua 5.1's `math`. Its random numbers are those of lrand48, so a seed gives the same sequence as in Redis.</summary>
internal sealed class MathLibrary(Func<Random> seeds)
{
    private long? _generator;

    public (string, LuaFunction)[] Functions =>
    [
        Unary("abs", Math.Abs), Unary("ceil", Math.Ceiling), Unary("floor", Math.Floor), Unary("sqrt", Math.Sqrt),
        Unary("sin", Math.Sin), Unary("cos", Math.Cos), Unary("tan", Math.Tan),
        Unary("asin", Math.Asin), Unary("acos", Math.Acos), Unary("atan", Math.Atan),
        Unary("sinh", Math.Sinh), Unary("cosh", Math.Cosh), Unary("tanh", Math.Tanh),
        Unary("exp", Math.Exp), Unary("log", Math.Log), Unary("log10", Math.Log10),
        Unary("deg", x => x / (Math.PI / 180)), Unary("rad", x => x * (Math.PI / 180)),
        Binary("atan2", Math.Atan2), Binary("pow", Math.Pow), Binary("ldexp", (x, exponent) => Math.ScaleB(x, (int)exponent)),
        Binary("fmod", (x, y) => x % y), Binary("mod", (x, y) => x % y),
        ("min", lua => Extreme(lua, sign: -1)), ("max", lua => Extreme(lua, sign: 1)),
        ("modf", SplitFraction), ("frexp", SplitExponent), ("random", NextRandom), ("randomseed", Seed),
    ];

    /// <summary>A seed lasts for one run.</summary>
    public void Reset() => _generator = null;

    private static (string, LuaFunction) Unary(string name, Func<double, double> function) =>
        (name, lua => lua.Push(function(lua.CheckNumber(1))));

    private static (string, LuaFunction) Binary(string name, Func<double, double, double> function) =>
        (name, lua => lua.Push(function(lua.CheckNumber(1), lua.CheckNumber(2))));

    private static int Extreme(LuaStack lua, int sign)
    {
        double best = lua.CheckNumber(1);
        lua.Spend(lua.Top / 4);
        for (int i = 2; i <= lua.Top; i++)
            if (lua.CheckNumber(i) is var next && sign * next > sign * best) best = next;
        return lua.Push(best);
    }

    private static int SplitFraction(LuaStack lua)
    {
        double value = lua.CheckNumber(1), whole = Math.Truncate(value);
        return lua.Push(whole) + lua.Push(Math.CopySign(double.IsInfinity(value) ? 0 : value - whole, value));
    }

    private static int SplitExponent(LuaStack lua)
    {
        double value = lua.CheckNumber(1);
        int exponent = value == 0 || !double.IsFinite(value) ? 0 : Math.ILogB(value) + 1;
        return lua.Push(Math.ScaleB(value, -exponent)) + lua.Push(exponent);
    }

    private int Seed(LuaStack lua)
    {
        _generator = ((long)(uint)lua.CheckInteger(1) << 16) | 0x330E;
        return 0;
    }

    private int NextRandom(LuaStack lua)
    {
        long state = ((_generator ?? seeds().NextInt64()) * 0x5DEECE66D + 0xB) & ((1L << 48) - 1);
        _generator = state;
        double fraction = (state >> 17) % int.MaxValue / (double)int.MaxValue;
        if (lua.Top == 0) return lua.Push(fraction);
        if (lua.Top > 2) throw new LuaException("wrong number of arguments");
        long low = lua.Top == 2 ? lua.CheckInteger(1) : 1, high = lua.CheckInteger(lua.Top);
        if (low > high) throw new LuaArgumentException(lua.Top, "interval is empty");
        return lua.Push(Math.Floor(fraction * (high - low + 1)) + low);
    }
}
