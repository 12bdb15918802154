using System.Buffers;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Appends the value on the top of the stack to the buffer, as JSON. Bytes above 127 pass unchanged.</summary>
internal readonly struct JsonEncoder(LuaStack lua, JsonOptions options, PairSorter sorter)
{
    private static readonly SearchValues<byte> Escaped =
        SearchValues.Create([.. Enumerable.Range(0, 32).Select(code => (byte)code), .. "\"\\/\x7f"u8]);

    public void Write(int depth)
    {
        lua.Spend();
        switch (lua.TypeAt(-1))
        {
            case LuaType.Nil or LuaType.Null:
                Append("null"u8);
                break;
            case LuaType.Boolean:
                Append(lua.IsTrue(-1) ? "true"u8 : "false"u8);
                break;
            case LuaType.Number:
                WriteNumber(lua.Number(-1));
                break;
            case LuaType.String:
                WriteString(lua.Bytes(-1));
                break;
            case LuaType.Table:
                if (++depth > options.EncodeDepthMax || !lua.TryNest(depth))
                    throw new LuaException($"Cannot serialise, excessive nesting ({depth})");
                if (ArrayLength() is > 0 and var length) WriteArray(length, depth);
                else WriteObject(depth);
                break;
            default:
                throw Unfit(lua.TypeName(-1), "type not supported");
        }
    }

    private static LuaException Unfit(string type, string reason) => new($"Cannot serialise {type}: {reason}");

    private void Append(ReadOnlySpan<byte> bytes) => lua.Buffer.Append(bytes);

    private void WriteNumber(double value)
    {
        if (!double.IsFinite(value) && options.EncodesInvalidAsNull) Append("null"u8);
        else if (!double.IsFinite(value) && !options.EncodesInvalidNumbers) throw Unfit("number", "must not be NaN or Inf");
        else if (double.IsNaN(value)) Append("nan"u8);
        else
        {
            LuaNumbers.PushText(lua, value, options.Digits);
            Append(lua.Bytes(-1));
            lua.Pop();
        }
    }

    private void WriteString(ReadOnlySpan<byte> text)
    {
        lua.SpendBytes(text.Length);
        Append("\""u8);
        for (; text.IndexOfAny(Escaped) is >= 0 and var at; text = text[(at + 1)..])
        {
            lua.Spend();
            Append(text[..at]);
            int known = "\"\\/\b\f\n\r\t"u8.IndexOf(text[at]);
            Append(known >= 0 ? "\\"u8 : "\\u00"u8);
            if (known >= 0) lua.Buffer.Append("\"\\/bfnrt"u8[known]);
            else text[at].TryFormat(lua.Buffer.Reserve(2), out _, "x2");
        }

        Append(text);
        Append("\""u8);
    }

    /// <summary>0 if the table is to be an object, as an empty one is.</summary>
    private long ArrayLength()
    {
        long length = 0, items = 0;
        for (lua.PushNil(); lua.Next(-2); lua.Pop(), items++)
        {
            double key = lua.TypeAt(-2) == LuaType.Number ? lua.Number(-2) : 0;
            if (key < 1 || !double.IsInteger(key))
            {
                lua.Pop(2);
                return 0;
            }

            length = Math.Max(length, (long)key);
        }

        if (options.SparseRatio == 0 || length <= items * options.SparseRatio || length <= options.SparseSafeLength) return length;
        return options.ConvertsSparseArrays ? 0 : throw Unfit("table", "excessively sparse array");
    }

    private void WriteArray(long length, int depth)
    {
        for (long i = 1; i <= length; i++)
        {
            Append(i == 1 ? "["u8 : ","u8);
            lua.PushItem(-1, i);
            Write(depth);
            lua.Pop();
        }

        Append("]"u8);
    }

    private void WriteObject(int depth)
    {
        Append("{"u8);
        int mark = sorter.Mark;
        for (lua.PushNil(); lua.Next(-2); lua.Pop())
        {
            int start = lua.Buffer.Length;
            if (lua.TypeAt(-2) == LuaType.String) WriteString(lua.Bytes(-2));
            else if (lua.TypeAt(-2) != LuaType.Number) throw Unfit(lua.TypeName(-2), "table key must be a number or string");
            else
            {
                Append("\""u8);
                WriteNumber(lua.Number(-2));
                Append("\""u8);
            }

            Append(":"u8);
            Write(depth);
            Append(","u8);
            sorter.Add(start);
        }

        sorter.Sort(lua, mark);
        if (lua.Buffer.Span[^1] == ',') lua.Buffer.Truncate(lua.Buffer.Length - 1);
        Append("}"u8);
    }
}
