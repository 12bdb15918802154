using System.Globalization;
using System.Text;

namespace Cluster.Server.Settings.Hocon;

/// <summary>The tokens of a HOCON text. Errors name the line and quote no value, since it may be a password.</summary>
internal sealed class HoconScanner(string text, string? includedFile = null)
{
    private const string EndsUnquoted = "$\"{}[]:=,#`^?!@*&\\\r\n";
    private const string TripleQuote = "\"\"\"";

    private int _at;
    private int _line = 1;

    public SourceLine Line => new(_line, includedFile);

    public bool AtEnd => _at == text.Length;

    /// <summary>The end of the text reads as the end of a line.</summary>
    public char Next => AtEnd ? '\n' : text[_at];

    public bool AtLineEnd => Next is '\r' or '\n' || AtComment;

    public bool AtComment => Next == '#' || (Next == '/' && Rest.StartsWith("//"));

    private ReadOnlySpan<char> Rest => text.AsSpan(_at);

    public static FormatException Error(SourceLine line, string problem) => new($"{line}: {problem}");

    public FormatException Error(string problem) => Error(Line, problem);

    public bool Take(string token)
    {
        if (!Rest.StartsWith(token)) return false;
        _at += token.Length;
        return true;
    }

    /// <summary>Takes the word `include`, unless it is a key or the start of one.</summary>
    public bool TakeInclude()
    {
        int start = _at;
        if (Take("include") && Next is ' ' or '\t' or '"')
        {
            SkipBlanks();
            if (Next is not ('=' or ':' or '{' or '.')) return true;
        }

        _at = start;
        return false;
    }

    /// <summary>Takes the token and the blanks after it.</summary>
    public bool TakeWord(string token)
    {
        bool isThere = Take(token);
        SkipBlanks();
        return isThere;
    }

    /// <summary>Byte order marks count as blanks, because joined files have them in the middle.</summary>
    public void SkipBlanks()
    {
        while (Next is ' ' or '\t' or '\u00a0' or '\ufeff') _at++;
    }

    /// <summary>Skips blanks, comments and line ends.</summary>
    public void SkipLines()
    {
        for (SkipBlanks(); !AtEnd && AtLineEnd; SkipBlanks())
        {
            int end = Rest.IndexOfAny('\r', '\n');
            _at = end < 0 ? text.Length : _at + end;
            if (Take("\r\n") || Take("\n") || Take("\r")) _line++;
        }
    }

    /// <summary>The elements of a dotted key.</summary>
    public List<string> Path()
    {
        var path = new List<string>();
        do
        {
            SkipBlanks();
            bool isQuoted = Next == '"';
            path.Add(isQuoted ? Quoted() : Unquoted(isKey: true).Trim());
            if (!isQuoted && path[^1].Length == 0) throw Error($"expected a key, got {(AtLineEnd ? "the end of the line" : $"'{Next}'")}");
            if (path[^1].Contains('"')) throw Error("a key cannot contain a quote");
            if (!isQuoted && path[^1].EndsWith('+') && Next == '=') throw Error("'+=' is not supported; write the whole list");
            SkipBlanks();
        }
        while (Take("."));
        return path;
    }

    public string Unquoted(bool isKey)
    {
        int start = _at;
        while (!EndsUnquoted.Contains(Next) && !AtComment && !(isKey && Next == '.')) _at++;
        return text[start.._at];
    }

    public string Quoted()
    {
        if (Take(TripleQuote))
        {
            int length = Rest.IndexOf(TripleQuote);
            if (length < 0) throw Error("the triple quote is never closed");
            string raw = text.Substring(_at, length);
            _line += raw.AsSpan().Count('\n');
            _at += length + TripleQuote.Length;
            return raw;
        }

        var value = new StringBuilder();
        _at++;
        while (!Take("\""))
        {
            if (Next is '\r' or '\n') throw Error("the quote is not closed on its line");
            value.Append(Take("\\") ? Escaped() : text[_at++]);
        }

        return value.ToString();
    }

    private char Escaped()
    {
        if ("\"\\/bfnrt".IndexOf(Next) is >= 0 and int known)
        {
            _at++;
            return "\"\\/\b\f\n\r\t"[known];
        }

        if (!Take("u") || Rest.Length < 4 || !ushort.TryParse(Rest[..4], NumberStyles.AllowHexSpecifier, null, out ushort code))
            throw Error(@"unknown escape; in quotes a backslash is written \\");
        _at += 4;
        return (char)code;
    }
}
