using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace Cluster.Commands.Json;

/// <summary>
/// Reads JSONPath, and the legacy syntax, which is the same without the `$`. After the first error every method returns without
/// reading further, and its result is dropped.
/// </summary>
internal ref struct PathParser
{
    public const int BytesMax = 64 << 10;

    private const int NestingMax = 32;

    private static readonly SearchValues<byte> EndOfName = SearchValues.Create(".[]"u8);
    private static readonly SearchValues<byte> EndOfWord = SearchValues.Create(".[]()=!<>&|, \t\r\n"u8);
    private static readonly SearchValues<byte> InNumber = SearchValues.Create("+-.0123456789eE"u8);
    private static readonly string[] Operators = ["==", "!=", "<=", ">=", "=~", "<", ">"];
    private static readonly Selector[] All = [new Selector.Where(null)];

    private readonly ReadOnlySpan<byte> _text;
    private int _at, _nesting;
    private int? _failedAt;

    private PathParser(ReadOnlySpan<byte> text) => _text = text;

    private readonly ReadOnlySpan<byte> Rest => _failedAt is null ? _text[_at..] : default;

    /// <summary>Returns null, or the error for the client.</summary>
    public static string? Parse(ReadOnlySpan<byte> text, out JsonPath path)
    {
        path = JsonPath.LegacyRoot;
        if (text.Length > BytesMax) return "ERR a JSON path has at most 64 KiB";
        if (!Utf8.IsValid(text)) return "ERR invalid JSON path: it is not UTF-8";
        if (text.SequenceEqual("."u8)) return null;
        bool isLegacy = text is not ([(byte)'$'] or [(byte)'$', (byte)'.' or (byte)'[', ..]);
        var parser = new PathParser(text) { _at = isLegacy ? 0 : 1 };
        List<PathStep> steps = [];
        if (isLegacy && text is not [(byte)'.' or (byte)'[', ..]) steps.Add(new PathStep(false, parser.AfterDot()));
        parser.AddSteps(steps);
        if (!parser.Rest.IsEmpty) parser.Fail();
        path = new JsonPath(steps, isLegacy);
        return parser._failedAt is not { } at ? null
            : parser._nesting > NestingMax ? $"ERR the filters of a JSON path have at most {NestingMax} levels"
            : $"ERR invalid JSON path at byte {at}: {Quote(text)}";
    }

    /// <summary>For an error, which must stay short.</summary>
    public static string Quote(ReadOnlySpan<byte> path) => $"'{Encoding.UTF8.GetString(path[..Math.Min(path.Length, 100)])}'";

    private static Selector.Name NameOf(ReadOnlySpan<byte> raw)
    {
        var escaped = new ByteBuffer();
        escaped.AppendEscaped(raw);
        return new Selector.Name(escaped.Memory);
    }

    private void Fail() => _failedAt ??= _at;

    private bool Take(char next)
    {
        if (!Rest.StartsWith((byte)next)) return false;
        _at++;
        return true;
    }

    private void SkipBlanks() => _at += Rest.Length - Rest.TrimStart(" \t\r\n"u8).Length;

    private bool TakeWord(string word)
    {
        SkipBlanks();
        if (Rest.Length < word.Length || !Ascii.Equals(Rest[..word.Length], word)) return false;
        _at += word.Length;
        return true;
    }

    private void Expect(string word)
    {
        if (!TakeWord(word)) Fail();
    }

    private void AddSteps(List<PathStep> steps)
    {
        while (Rest is [(byte)'.' or (byte)'[', ..])
        {
            bool descends = Take('.') && Take('.');
            steps.Add(new PathStep(descends, Take('[') ? InBrackets() : AfterDot()));
        }
    }

    private Selector[] AfterDot()
    {
        if (Take('*')) return All;
        int length = Rest.IndexOfAny(_nesting > 0 ? EndOfWord : EndOfName);
        var name = length < 0 ? Rest : Rest[..length];
        if (name.IsEmpty) Fail();
        _at += name.Length;
        return [NameOf(name)];
    }

    private Selector[] InBrackets()
    {
        List<Selector> selectors = [];
        do selectors.Add(OneSelector());
        while (TakeWord(","));
        Expect("]");
        return [.. selectors];
    }

    private Selector OneSelector()
    {
        if (TakeWord("*")) return All[0];
        if (TakeWord("?")) return new Selector.Where(Junction(needsAll: false));
        if (Rest is [(byte)'"' or (byte)'\'', ..]) return new Selector.Name(Quoted()[1..^1]);
        long? start = Integer();
        if (!TakeWord(":"))
        {
            if (start is null) Fail();
            return new Selector.Index(start ?? 0);
        }

        long end = Integer() ?? long.MaxValue, step = (TakeWord(":") ? Integer() : null) ?? 1;
        if (step < 1) Fail();
        return new Selector.Slice(start ?? 0, end, step);
    }

    private long? Integer()
    {
        SkipBlanks();
        if (!Utf8Parser.TryParse(Rest, out long number, out int length)) return null;
        _at += length;
        return number;
    }

    /// <summary>Returns canonical text. A backslash that begins no escape of JSON stands for itself, as patterns need it.</summary>
    private ReadOnlyMemory<byte> Quoted()
    {
        byte quote = _text[_at++];
        var json = new ByteBuffer();
        json.Append((byte)'"');
        while (!Rest.IsEmpty && Rest[0] != quote)
        {
            bool isEscape = Rest is [(byte)'\\', var next, ..] && "\"\\/bfnrtu"u8.Contains(next);
            if (Rest.StartsWith("\\'"u8)) _at++;
            if (isEscape) json.Append(Rest[..2]);
            else json.AppendEscaped(Rest[..1]);
            _at += isEscape ? 2 : 1;
        }

        if (!Take((char)quote)) Fail();
        json.Append((byte)'"');
        return Canonical(json.Span);
    }

    private ReadOnlyMemory<byte> Canonical(scoped ReadOnlySpan<byte> json)
    {
        var text = new ByteBuffer();
        if (new JsonParser(keys: null, text).Parse(json) is null) return text.Memory;
        Fail();
        return "\"\""u8.ToArray();
    }

    private PathFilter Junction(bool needsAll)
    {
        List<PathFilter> parts = [];
        do parts.Add(needsAll ? Nested() : Junction(needsAll: true));
        while (TakeWord(needsAll ? "&&" : "||"));
        return parts is [var only] ? only : new PathFilter.Junction(parts, needsAll);
    }

    private PathFilter Nested()
    {
        if (++_nesting > NestingMax) Fail();
        var filter = Condition();
        if (_failedAt is null) _nesting--;
        return filter;
    }

    private PathFilter Condition()
    {
        if (TakeWord("!")) return new PathFilter.Not(Nested());
        if (TakeWord("("))
        {
            var inner = Junction(needsAll: false);
            Expect(")");
            return inner;
        }

        var left = Term();
        foreach (string word in Operators)
            if (TakeWord(word)) return new PathFilter.Comparison(left, word, Term());
        if (left.Path is null) Fail();
        return new PathFilter.Exists(left);
    }

    private FilterTerm Term()
    {
        bool isFromRoot = TakeWord("$");
        if (isFromRoot || TakeWord("@"))
        {
            List<PathStep> steps = [];
            AddSteps(steps);
            return new FilterTerm(default, new JsonPath(steps, isLegacy: false), isFromRoot);
        }

        if (Rest is [(byte)'"' or (byte)'\'', ..]) return new FilterTerm(Quoted());
        int length = Rest is [>= (byte)'a', ..] ? Rest.IndexOfAny(EndOfWord) : Rest.IndexOfAnyExcept(InNumber);
        var word = length < 0 ? Rest : Rest[..length];
        var constant = Canonical(word);
        _at += word.Length;
        return new FilterTerm(constant);
    }
}
