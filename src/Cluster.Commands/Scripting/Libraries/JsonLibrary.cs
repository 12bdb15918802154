namespace Cluster.Commands.Scripting.Libraries;

/// <summary>`cjson` and its options. An option lasts for one run, because the next run may be on another node.</summary>
internal sealed class JsonLibrary(PairSorter sorter)
{
    private JsonOptions _options = new();

    public (string, LuaFunction)[] Functions =>
    [
        ("encode", Encode),
        ("decode", Decode),
        ("encode_max_depth", lua => Limit(lua, 1, ref _options.EncodeDepthMax, 1, int.MaxValue)),
        ("decode_max_depth", lua => Limit(lua, 1, ref _options.DecodeDepthMax, 1, int.MaxValue)),
        ("encode_number_precision", lua => Limit(lua, 1, ref _options.Digits, 1, 14)),
        ("encode_keep_buffer", lua => Switch(lua, ref _options.KeepsBuffer)),
        ("decode_invalid_numbers", lua => Switch(lua, ref _options.DecodesInvalidNumbers)),
        ("encode_invalid_numbers", EncodeInvalidNumbers),
        ("encode_sparse_array", EncodeSparseArray),
    ];

    public void Reset() => _options = new JsonOptions();

    private static int Limit(LuaStack lua, int argument, ref int option, int least, int most)
    {
        long value = lua.OptionalInteger(argument, option);
        if (value < least || value > most) throw new LuaArgumentException(argument, $"expected integer between {least} and {most}");
        option = (int)value;
        return lua.Push(option);
    }

    private static int Switch(LuaStack lua, ref bool option)
    {
        if (lua.TypeAt(1) == LuaType.Boolean) option = lua.IsTrue(1);
        else if (!lua.IsAbsent(1))
        {
            option = lua.CheckBytes(1).SequenceEqual("on"u8);
            if (!option && !lua.Bytes(1).SequenceEqual("off"u8)) throw new LuaArgumentException(1, "invalid option");
        }

        return lua.Push(option);
    }

    private int EncodeInvalidNumbers(LuaStack lua)
    {
        if (!lua.IsAbsent(1)) _options.EncodesInvalidAsNull = lua.TypeAt(1) == LuaType.String && lua.Bytes(1).SequenceEqual("null"u8);
        return _options.EncodesInvalidAsNull ? lua.Push("null"u8) : Switch(lua, ref _options.EncodesInvalidNumbers);
    }

    private int EncodeSparseArray(LuaStack lua)
    {
        lua.Top = 3;
        return Switch(lua, ref _options.ConvertsSparseArrays) + Limit(lua, 2, ref _options.SparseRatio, 0, int.MaxValue)
            + Limit(lua, 3, ref _options.SparseSafeLength, 0, int.MaxValue);
    }

    private int Encode(LuaStack lua)
    {
        if (lua.Top != 1) throw new LuaArgumentException(1, "expected 1 argument");
        sorter.Clear();
        new JsonEncoder(lua, _options, sorter).Write(depth: 0);
        return lua.PushBuffer();
    }

    private int Decode(LuaStack lua)
    {
        if (lua.Top != 1) throw new LuaArgumentException(1, "expected 1 argument");
        new JsonDecoder(lua, _options, lua.CheckBytes(1)).PushDocument();
        return 1;
    }
}

internal struct JsonOptions()
{
    public int EncodeDepthMax = 1000;
    public int DecodeDepthMax = 1000;
    public int Digits = 14;
    public int SparseRatio = 2;
    public int SparseSafeLength = 10;
    public bool ConvertsSparseArrays;
    public bool EncodesInvalidNumbers;
    public bool EncodesInvalidAsNull;
    public bool DecodesInvalidNumbers = true;

    /// <summary>Only reported back.</summary>
    public bool KeepsBuffer = true;
}
