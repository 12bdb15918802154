using System.Text;
using Cluster.Commands.Scripting.Libraries;
using ClusterConnections;

namespace Cluster.Commands.Scripting;

/// <summary>Turns the value that a script returns into its reply.</summary>
/// <param name="protocol">The version that the script has chosen with redis.setresp. It decides what a boolean means.</param>
internal readonly struct LuaToResp(LuaStack lua, int protocol, bool mayHaveWritten)
{
    private const int DepthMax = 1000;

    /// <summary>Writes the value on the top, and pops it.</summary>
    public void Write(ref RespOutput to, int depth = 0)
    {
        lua.Spend();
        int value = lua.Top;
        switch (lua.TypeAt(value))
        {
            case LuaType.String:
                to.Bulk(lua.Bytes(value));
                break;
            case LuaType.Number:
                to.Integer(CNumbers.ToInt64(lua.Number(value)));
                break;
            case LuaType.Boolean when protocol == 3 && to.Protocol == 3:
                to.Raw(lua.IsTrue(value) ? "#t\r\n"u8 : "#f\r\n"u8);
                break;
            case LuaType.Boolean when protocol == 3 || lua.IsTrue(value):
                to.Integer(lua.IsTrue(value) ? 1 : 0);
                break;
            case LuaType.Table:
                if (depth == DepthMax || !lua.TryReserve(4)) to.Error("ERR reached lua stack limit"u8);
                else WriteTable(ref to, value, depth + 1);
                break;
            default:
                to.Nil();
                break;
        }

        lua.Top = value - 1;
    }

    /// <summary>A node's refusal proves to clients that nothing was written. So a script that has written cannot return one.</summary>
    public void WriteError(ref RespOutput to, scoped ReadOnlySpan<byte> error)
    {
        if (mayHaveWritten && FixedWording.IsRefusalOfNode(Encoding.UTF8.GetString(error))) to.Error([.. error, .. FixedWording.OfScript]);
        else to.Error(error);
    }

    private void WriteTable(ref RespOutput to, int table, int depth)
    {
        if (Has(table, "err"u8, LuaType.String)) WriteError(ref to, Line());
        else if (Has(table, "ok"u8, LuaType.String)) to.Simple(Line());
        else if (Has(table, "double"u8, LuaType.Number)) to.Double(lua.Number(-1));
        else if (Has(table, "big_number"u8, LuaType.String)) WriteBigNumber(ref to);
        else if (Has(table, "map"u8, LuaType.Table)) WritePairs(ref to, isMap: true, depth);
        else if (Has(table, "set"u8, LuaType.Table)) WritePairs(ref to, isMap: false, depth);
        else if (Has(table, "verbatim_string"u8, LuaType.Table) && Has(-1, "format"u8, LuaType.String)
            && Has(-2, "string"u8, LuaType.String)) WriteVerbatim(ref to, lua.Bytes(-2), lua.Bytes(-1));
        else WriteArray(ref to, table, depth);
    }

    /// <summary>Pushes the field if it has that type.</summary>
    private bool Has(int table, ReadOnlySpan<byte> field, LuaType type)
    {
        if (lua.PushField(table, field) == type) return true;
        lua.Pop();
        return false;
    }

    /// <summary>The string on the top, with blanks for its line ends.</summary>
    private Span<byte> Line()
    {
        var line = lua.Buffer.Assign(lua.Bytes(-1));
        line.Replace((byte)'\r', (byte)' ');
        line.Replace((byte)'\n', (byte)' ');
        return line;
    }

    private void WriteBigNumber(ref RespOutput to)
    {
        if (to.Protocol == 2) to.BulkHeader(lua.Bytes(-1).Length);
        else to.Raw("("u8);
        to.Raw(Line());
        to.Raw("\r\n"u8);
    }

    private static void WriteVerbatim(ref RespOutput to, ReadOnlySpan<byte> format, ReadOnlySpan<byte> text)
    {
        if (to.Protocol == 2) to.BulkHeader(text.Length);
        else
        {
            Span<byte> digits = stackalloc byte[StrictInteger.LengthMax];
            to.Raw("="u8);
            to.Raw(digits[..StrictInteger.Format(text.Length + 4, digits)]);
            to.Raw("\r\n"u8);
            to.Raw(format[..Math.Min(format.Length, 3)]);
            to.Raw("   :"u8[Math.Min(format.Length, 3)..]);
        }

        to.Raw(text);
        to.Raw("\r\n"u8);
    }

    private void WritePairs(ref RespOutput to, bool isMap, int depth)
    {
        int table = lua.Top, count = 0;
        for (lua.PushNil(); lua.Next(table); lua.Pop()) count++;
        if (isMap) to.MapHeader(count);
        else to.SetHeader(count);
        for (lua.PushNil(); lua.Next(table);)
        {
            lua.PushCopy(-2);
            Write(ref to, depth);
            if (isMap) Write(ref to, depth);
            else lua.Pop();
        }
    }

    /// <summary>The array ends before the first nil.</summary>
    private void WriteArray(ref RespOutput to, int table, int depth)
    {
        int count = 0;
        for (; lua.PushItem(table, count + 1) != LuaType.Nil; lua.Pop()) count++;
        lua.Spend(count / 8);
        to.ArrayHeader(count);
        for (int i = 1; i <= count; i++)
        {
            lua.PushItem(table, i);
            Write(ref to, depth);
        }
    }
}
