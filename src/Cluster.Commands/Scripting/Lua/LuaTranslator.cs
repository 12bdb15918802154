using System.Globalization;
using System.Text;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// Turns Lua 5.1 source into Lua 5.4 source with the same meaning and the same line numbers (docs/decisions/0003-lua.md).
/// It parses the grammar of 5.1, so newer syntax is an error, and collects edits to the text.
/// The result is a chunk that takes the helpers of sandbox.lua, and returns the script as a function.
/// </summary>
internal sealed partial class LuaTranslator
{
    public const int SourceBytesMax = 1 << 20;

    private const string ToText = "text__";
    private const string Modulo = "modulo__";
    private const string Ordered = "ordered__";
    private const string Pack = "pack__";
    private const string Rare = "rare__";
    private const int DepthMax = 190;

    private readonly string _source;
    private readonly LuaLexer _lexer;
    private readonly List<Edit> _edits = [];
    private readonly Dictionary<string, NumberGuess> _names = [];

    /// <summary>The rules of 5.1 for these metamethods cost a call per comparison. Only a source that names them pays that.</summary>
    private readonly bool _namesEqual, _namesLess;

    private Token _token;
    private Token? _ahead;
    private int _previousEnd;
    private int _depth;
    private int _mentionsOfArg;

    /// <summary>The current function has the expression `...`.</summary>
    private bool _usesDots;

    private LuaTranslator(string source, string chunk)
    {
        _source = source;
        _lexer = new LuaLexer(source, chunk);
        (_namesEqual, _namesLess) = (source.Contains("__eq", StringComparison.Ordinal), source.Contains("__lt", StringComparison.Ordinal));

        // No other global can be given a metatable, or is a long string.
        _names["KEYS"] = _names["ARGV"] = _names["arg"] = _names["self"] = new NumberGuess().RestOn(null);
    }

    /// <summary>The order of the edits at one position.</summary>
    private enum EditKind
    {
        CloseCall,
        OpenCall,
        Replace,
    }

    private ReadOnlySpan<char> Symbol => _token.Kind == TokenKind.Symbol ? _lexer.TextOf(_token) : default;

    /// <exception cref="LuaException">The source has a syntax error.</exception>
    public static byte[] Translate(ReadOnlySpan<byte> source, string chunk)
    {
        if (source.Length > SourceBytesMax) throw new LuaException($"{chunk}: the source is larger than {SourceBytesMax >> 20} MiB");
        var translator = new LuaTranslator(Encoding.Latin1.GetString(source), chunk);
        translator.Advance();
        translator.Block();
        if (translator._token.Kind != TokenKind.End) throw translator.Error("'<eof>' expected");
        return Encoding.Latin1.GetBytes(translator.ApplyEdits());
    }

    private string ApplyEdits()
    {
        // Of two calls that open at one position, the outer one was added later.
        _edits.Sort((a, b) => (a.Start, (int)a.Kind, b.Order).CompareTo((b.Start, (int)b.Kind, a.Order)));
        var text = new StringBuilder($"local {ToText}, {Modulo}, {Ordered}, {Pack}, {Rare} = ... return function(...) ");
        int copied = 0;
        foreach (var edit in _edits.Where(edit => edit.Applies?.Invoke() != false))
        {
            text.Append(_source, copied, edit.Start - copied).Append(edit.Text);
            copied = edit.End;
        }

        return text.Append(_source.AsSpan(copied)).Append("\nend").ToString();
    }

    private void Replace(int start, int end, string text, Func<bool>? applies = null) =>
        _edits.Add(new Edit(start, end, EditKind.Replace, _edits.Count, text, applies));

    private void WrapInCall(string opening, int start, int end, Func<bool>? applies = null)
    {
        _edits.Add(new Edit(start, start, EditKind.OpenCall, _edits.Count, opening, applies));
        _edits.Add(new Edit(end, end, EditKind.CloseCall, _edits.Count, ")", applies));
    }

    /// <summary>Edits an operation whose right side has just been parsed.</summary>
    private Value Binary(Value left, Token operation, Value right)
    {
        var result = new Value(left.Start, right.End);
        var symbol = _lexer.TextOf(operation);
        switch (symbol)
        {
            case "..":
                if (!left.IsText) WrapInCall($" {ToText}(", left.Start, left.End);
                if (!right.IsText) WrapInCall($" {ToText}(", right.Start, right.End);
                return result with { IsText = true };
            case "%":
                Func<bool> isInline = () => left is { IsNumber: true, Word: not null } && right is { IsNumber: true, Word: not null };
                Call(Modulo, ",", () => !isInline());
                Call("", $" - {left.Word} / {right.Word} // 1 * ", isInline);
                return result with { Guess = NumberGuess.OfBoth(left.Guess, right.Guess) };
            case "+" or "-" or "*" or "/" or "^":
                return result with { Guess = NumberGuess.OfBoth(left.Guess, right.Guess) };
            case "==" or "~=" when _namesEqual:
            case "<=" or ">=" when _namesLess:
                Call($"{Rare}['{symbol}']", ",", HasNoNumber);
                break;
            case "<" or ">" or "<=" or ">=":
                WrapInCall($" {Ordered}(", right.Start, right.End, HasNoNumber);
                break;
        }

        return result;

        bool HasNoNumber() => !left.IsNumber && !right.IsNumber;

        void Call(string function, string between, Func<bool> applies)
        {
            Replace(operation.Start, operation.End, between, applies);
            WrapInCall($" {function}(", left.Start, right.End, applies);
        }
    }

    /// <summary>Lua 5.4 would make an integer of it, which wraps around and cannot be divided by zero.</summary>
    private Value NumberLiteral()
    {
        var (token, value) = (_token, _lexer.NumberOf(_token));
        string word = double.IsFinite(value) ? value.ToString("E16", CultureInfo.InvariantCulture) : "1e999";
        Replace(token.Start, token.End, word);
        Advance();
        return new Value(token.Start, token.End, new NumberGuess(), word);
    }

    /// <summary>In Lua 5.1 an unknown escape, such as `\x` or `\.`, is the character itself.</summary>
    private void StringLiteral()
    {
        for (int at = _token.Start; _token.Kind == TokenKind.QuotedString && at < _token.End; at++)
            if (_source[at] == '\\' && !"abfnrtv\\\"'\n\r0123456789".Contains(_source[++at])) Replace(at - 1, at, "");
        Advance();
    }

    /// <summary>Names that mean something to Lua 5.4 or to the translation get another spelling.</summary>
    private Value Variable()
    {
        var (token, name) = (_token, _lexer.TextOf(_token).ToString());
        if (name is "arg") _mentionsOfArg++;
        if (name is "goto" or "_ENV" or ToText or Modulo or Ordered or Pack or Rare) Replace(token.Start, token.End, name += "_5_1");
        Name();
        if (!_names.TryGetValue(name, out var guess)) _names[name] = guess = new NumberGuess();
        return new Value(token.Start, token.End, guess, name);
    }

    /// <summary>Targets beyond the values may get anything.</summary>
    private static void Assign(List<Value> targets, List<Value> values)
    {
        for (int i = 0; i < targets.Count; i++) targets[i].Guess?.RestOn(i < values.Count ? values[i].Guess : null);
    }

    /// <param name="start">Where the field's dot is, if it has one.</param>
    private void FieldName(int start)
    {
        if (_lexer.TextOf(_token) is "goto")
        {
            if (start < _token.Start) Replace(start, start + 1, "");
            Replace(_token.Start, _token.End, "['goto']");
        }

        Name();
    }

    private void Name()
    {
        if (_token.Kind != TokenKind.Name) throw Error("'<name>' expected");
        Advance();
    }

    private void Advance()
    {
        _previousEnd = _token.End;
        _token = _ahead ?? _lexer.Next();
        _ahead = null;
    }

    private bool Accept(string symbol)
    {
        if (!Symbol.SequenceEqual(symbol)) return false;
        Advance();
        return true;
    }

    private void Expect(string symbol)
    {
        if (!Accept(symbol)) throw Error($"'{symbol}' expected");
    }

    private void ExpectClosing(string symbol, Token opening)
    {
        if (opening.Line == _token.Line) Expect(symbol);
        else if (!Accept(symbol)) throw Error($"'{symbol}' expected (to close '{_lexer.TextOf(opening)}' at line {opening.Line})");
    }

    private void Descend()
    {
        if (++_depth > DepthMax) throw Error("chunk has too many syntax levels");
    }

    private LuaException Error(string message) => _lexer.Error(message, _token);

    /// <param name="Applies">Asked when the whole source is parsed.</param>
    private readonly record struct Edit(int Start, int End, EditKind Kind, int Order, string Text, Func<bool>? Applies);

    /// <summary>What is known of an expression.</summary>
    /// <param name="Word">Its translation, if it is one name or number.</param>
    /// <param name="IsText">It needs no conversion for `..`.</param>
    private readonly record struct Value(
        int Start, int End, NumberGuess? Guess = null, string? Word = null, bool IsText = false, bool IsCall = false)
    {
        public bool IsNumber => Guess is { Holds: true };
    }
}
