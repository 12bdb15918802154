using System.Buffers;
using System.Text;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Reads JSON as cjson does: strings may hold any bytes, and numbers may be hexadecimal, infinite or NaN.</summary>
internal ref struct JsonDecoder(LuaStack lua, JsonOptions options, ReadOnlySpan<byte> json)
{
    private static readonly SearchValues<byte> NumberBytes = SearchValues.Create("0123456789+-.eE"u8);

    private readonly ReadOnlySpan<byte> _json = json;
    private int _at;
    private int _tokenStart;

    /// <summary>The names appear in cjson's error messages. Reading a value's token pushes the value.</summary>
    private enum Token
    {
        T_OBJ_BEGIN,
        T_OBJ_END,
        T_ARR_BEGIN,
        T_ARR_END,
        T_COLON,
        T_COMMA,
        T_END,
        T_STRING,
        T_NUMBER,
        T_BOOLEAN,
        T_NULL,
    }

    private readonly ReadOnlySpan<byte> Rest => _json[_at..];

    public void PushDocument()
    {
        if (_json is [0, _, ..] or [_, 0, ..]) throw new LuaException("JSON parser does not support UTF-16 or UTF-32");
        lua.Spend(_json.Length / 32);
        PushValue(Next("value"), depth: 0);
        Expect(Token.T_END, "the end");
    }

    private void PushValue(Token token, int depth)
    {
        if (token >= Token.T_STRING) return;
        if (token is not (Token.T_OBJ_BEGIN or Token.T_ARR_BEGIN)) throw Unexpected("value", token.ToString());
        if (++depth > options.DecodeDepthMax || !lua.TryNest(depth))
            throw new LuaException($"Found too many nested data structures ({depth}) at character {_at}");
        lua.PushTable();
        if (token == Token.T_OBJ_BEGIN) ReadObject(depth);
        else ReadArray(depth);
    }

    private void ReadObject(int depth)
    {
        const string key = "object key string";
        var token = Next(key);
        if (token == Token.T_OBJ_END) return;
        for (; ; token = Next(key))
        {
            if (token != Token.T_STRING) throw Unexpected(key, token.ToString());
            Expect(Token.T_COLON, "colon");
            PushValue(Next("value"), depth);
            lua.SetPair(-3);
            if (IsClosed(Token.T_OBJ_END, "comma or object end")) return;
        }
    }

    private void ReadArray(int depth)
    {
        var token = Next("value");
        if (token == Token.T_ARR_END) return;
        for (int index = 1; ; index++, token = Next("value"))
        {
            PushValue(token, depth);
            lua.SetItem(-2, index);
            if (IsClosed(Token.T_ARR_END, "comma or array end")) return;
        }
    }

    private bool IsClosed(Token closing, string expected)
    {
        var token = Next(expected);
        return token == closing || (token == Token.T_COMMA ? false : throw Unexpected(expected, token.ToString()));
    }

    private void Expect(Token wanted, string expected)
    {
        var token = Next(expected);
        if (token != wanted) throw Unexpected(expected, token.ToString());
    }

    private readonly LuaException Unexpected(string expected, string found) =>
        new($"Expected {expected} but found {found} at character {_tokenStart + 1}");

    private Token Next(string expected)
    {
        lua.Spend();
        _tokenStart = _at = _json.Length - Rest.TrimStart(" \t\r\n"u8).Length;
        if (Rest is [] or [0, ..]) return Token.T_END;
        if ("{}[]:,"u8.IndexOf(Rest[0]) is >= 0 and var punctuation)
        {
            _at++;
            return (Token)punctuation;
        }

        if (Skip("\""u8)) return ReadString(expected);
        if (Skip("null"u8))
        {
            lua.PushNull();
            return Token.T_NULL;
        }

        bool isTrue = Skip("true"u8);
        if (!isTrue && !Skip("false"u8)) return ReadNumber(expected);
        lua.Push(isTrue);
        return Token.T_BOOLEAN;
    }

    private bool Skip(ReadOnlySpan<byte> word)
    {
        if (!Rest.StartsWith(word)) return false;
        _at += word.Length;
        return true;
    }

    private Token ReadNumber(string expected)
    {
        int sign = Rest[0] is (byte)'-' or (byte)'+' ? 1 : 0;
        var unsigned = Rest[sign..];
        bool isDecimal = unsigned is [>= (byte)'0' and <= (byte)'9', ..] and not [(byte)'0', (byte)'x' or (byte)'X', ..];
        int length = isDecimal ? unsigned.IndexOfAnyExcept(NumberBytes) : unsigned.IndexOfAny(",:]} \t\r\n"u8);
        var text = length < 0 ? Rest : Rest[..(sign + length)];
        bool isStandard = isDecimal && text[0] != '+' && unsigned is not [(byte)'0', >= (byte)'0' and <= (byte)'9', ..];
        if (text is [(byte)'.', ..] || !LuaNumbers.TryParse(text, out double value) || !(isStandard || options.DecodesInvalidNumbers))
            throw Unexpected(expected, Rest[0] == '-' || char.IsAsciiDigit((char)Rest[0]) ? "invalid number" : "invalid token");
        _at += text.Length;
        lua.Push(value);
        return Token.T_NUMBER;
    }

    private Token ReadString(string expected)
    {
        while (true)
        {
            int plain = Rest.IndexOfAny("\"\\\0"u8) is >= 0 and var found ? found : Rest.Length;
            lua.Buffer.Append(Rest[..plain]);
            _at += plain;
            if (Skip("\""u8)) break;
            int escape = _at;
            if (ReadEscape() is not { } problem) continue;
            _tokenStart = escape;
            throw Unexpected(expected, problem);
        }

        lua.PushBuffer();
        return Token.T_STRING;
    }

    /// <summary>Returns the problem, if there is one.</summary>
    private string? ReadEscape()
    {
        if (Rest is not [(byte)'\\', ..]) return "unexpected end of string";
        lua.Spend();
        if (Rest is [_, (byte)'u', ..])
        {
            if (!TryReadCodeUnit(out char first)) return "invalid unicode escape code";
            if (!Rune.TryCreate(first, out var rune) && !(TryReadCodeUnit(out char second) && Rune.TryCreate(first, second, out rune)))
                return "invalid unicode escape code";
            rune.EncodeToUtf8(lua.Buffer.Reserve(rune.Utf8SequenceLength));
            return null;
        }

        int known = Rest.Length < 2 ? -1 : "\"\\/bfnrt"u8.IndexOf(Rest[1]);
        if (known < 0) return "invalid escape code";
        lua.Buffer.Append("\"\\/\b\f\n\r\t"u8[known]);
        _at += 2;
        return null;
    }

    private bool TryReadCodeUnit(out char unit)
    {
        unit = default;
        if (!Skip("\\u"u8) || Rest.Length < 4 || !LuaNumbers.TryParseDigits(Rest[..4], 16, out ulong code, out _)) return false;
        unit = (char)code;
        _at += 4;
        return true;
    }
}
