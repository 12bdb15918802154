using System.Text;

namespace Cluster.Commands.Scripting.Lua;

internal enum TokenKind
{
    End,
    Name,
    Number,
    QuotedString,
    LongString,

    /// <summary>A keyword, an operator or punctuation.</summary>
    Symbol,
}

internal readonly record struct Token(TokenKind Kind, int Start, int End, int Line);

/// <summary>Splits Lua 5.1 source into tokens. Each character of the source is one byte.</summary>
internal sealed class LuaLexer(string source, string chunk)
{
    private static readonly HashSet<string>.AlternateLookup<ReadOnlySpan<char>> Keywords = new HashSet<string>
    {
        "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat",
        "return", "then", "true", "until", "while",
    }.GetAlternateLookup<ReadOnlySpan<char>>();

    private int _at;
    private int _line = 1;

    public ReadOnlySpan<char> TextOf(Token token) => token.Kind == TokenKind.End ? "<eof>" : source.AsSpan(token.Start..token.End);

    public LuaException Error(string message, Token near)
    {
        var text = TextOf(near);
        return new LuaException($"{chunk}:{near.Line}: {message} near '{text[..Math.Min(text.Length, 80)]}'");
    }

    public Token Next()
    {
        SkipSpaceAndComments();
        int start = _at;
        var kind = ReadToken();
        return new Token(kind, start, _at, _line);
    }

    public double NumberOf(Token token) =>
        LuaNumbers.TryParse(Encoding.Latin1.GetBytes(source, token.Start, token.End - token.Start), out double value)
            ? value
            : throw Error("malformed number", token);

    private char Peek(int ahead = 0) => _at + ahead < source.Length ? source[_at + ahead] : '\0';

    private static bool IsNamePart(char next) => char.IsAsciiLetterOrDigit(next) || next == '_';

    private TokenKind ReadToken()
    {
        if (_at == source.Length) return TokenKind.End;
        int start = _at;
        char first = Peek();
        if (char.IsAsciiDigit(first) || (first == '.' && char.IsAsciiDigit(Peek(1)))) return ReadNumber();
        if (first is '"' or '\'') return ReadQuoted();
        if (TrySkipLongBracket("string")) return TokenKind.LongString;
        if (IsNamePart(first))
        {
            while (IsNamePart(Peek())) _at++;
            return Keywords.Contains(source.AsSpan(start.._at)) ? TokenKind.Symbol : TokenKind.Name;
        }

        if (first == '.' && Peek(1) == '.') _at += Peek(2) == '.' ? 3 : 2;
        else _at += first is '=' or '<' or '>' or '~' && Peek(1) == '=' ? 2 : 1;
        return TokenKind.Symbol;
    }

    private TokenKind ReadNumber()
    {
        while (char.IsAsciiDigit(Peek()) || Peek() == '.') _at++;
        if (Peek() is 'e' or 'E') _at += Peek(1) is '+' or '-' ? 2 : 1;
        while (IsNamePart(Peek())) _at++;
        return TokenKind.Number;
    }

    private TokenKind ReadQuoted()
    {
        int start = _at;
        char quote = source[_at++];
        while (Peek() != quote)
        {
            if (_at == source.Length) throw Error("unfinished string", new Token(TokenKind.End, _at, _at, _line));
            if (Peek() is '\n' or '\r') throw Error("unfinished string", new Token(TokenKind.QuotedString, start, _at, _line));
            if (Peek() == '\\' && _at + 1 < source.Length) _at++;
            Advance();
        }

        _at++;
        return TokenKind.QuotedString;
    }

    private void SkipSpaceAndComments()
    {
        while (true)
        {
            while (Peek() is ' ' or (>= '\t' and <= '\r')) Advance();
            if (Peek() != '-' || Peek(1) != '-') return;
            _at += 2;
            if (TrySkipLongBracket("comment")) continue;
            while (_at < source.Length && Peek() is not ('\n' or '\r')) _at++;
        }
    }

    private bool TrySkipLongBracket(string what)
    {
        if (Peek() != '[') return false;
        int level = EqualSignsAhead();
        if (Peek(level + 1) != '[') return false;
        for (_at += level + 2; Peek() != ']' || EqualSignsAhead() != level || Peek(level + 1) != ']'; Advance())
            if (_at == source.Length) throw Error($"unfinished long {what}", new Token(TokenKind.End, _at, _at, _line));
        _at += level + 2;
        return true;
    }

    private int EqualSignsAhead()
    {
        int count = 0;
        while (Peek(count + 1) == '=') count++;
        return count;
    }

    /// <summary>Passes one character, or both of a line end.</summary>
    private void Advance()
    {
        char passed = source[_at++];
        if (passed is not ('\n' or '\r')) return;
        if (Peek() is '\n' or '\r' && Peek() != passed) _at++;
        _line++;
    }
}
