using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Cluster.Buckets.Patterns;

/// <summary>Reads the part of PCRE's syntax that needs no backtracking, and refuses the rest.</summary>
/// <param name="sizeLeft">What the query's other patterns have left of <see cref="SizeMax"/>.</param>
internal sealed class PatternParser(string text, string options, int sizeLeft)
{
    /// <summary>Characters and states of all patterns of a query.</summary>
    public const int SizeMax = 100_000;

    private const string Special = @"\^$.|?*+()[]{}";

    /// <summary>In the order of <see cref="UnicodeCategory"/>.</summary>
    private static readonly string[] Categories =
        "Lu Ll Lt Lm Lo Mn Mc Me Nd Nl No Zs Zl Zp Cc Cf Cs Co Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So Cn".Split(' ');

    private static readonly Regex Counts = new(@"\G\{([0-9]{1,5})(,([0-9]{1,5})?)?\}"), NearCounts = new(@"\G\{[ \t,]*[0-9][0-9 \t,]*\}");
    private static readonly Regex Flags = new(@"\G\?(?![ims]*xx)([imsx]*)(?:-([imsx]+))?([:)])");
    private static readonly Regex GroupName = new(@"\G\?P?<[A-Za-z_][A-Za-z_0-9]*>"), Property = new(@"\G\{([A-Z][a-z]?)\}");
    private static readonly Regex Hex = new(@"\G(?:(?<n>[0-9a-fA-F]{2})|\{(?<n>[0-9a-fA-F]{1,6})\})");
    private static readonly Regex Blank = new(@"\G(?:[ \t-\r\u0085\u200e\u200f\u2028\u2029]|#[^\n]*)+");

    private readonly List<PatternState> _states = [default];
    private string _flags = string.Concat(options.Distinct());
    private int _at;

    /// <summary>Adds the states of a part of the pattern before a given state, and returns the first of them.</summary>
    private delegate int Part(int next);

    private ReadOnlySpan<char> Rest => text.AsSpan(_at);

    public static string Escape(string literal) =>
        string.Concat(literal.Select(letter => letter == 0 ? @"\x00" : Special.Contains(letter) ? $@"\{letter}" : $"{letter}"));

    /// <summary>A text with which every match of a valid pattern begins.</summary>
    public static string PrefixOf(string pattern, string options)
    {
        if (pattern is not ['^', ..] || pattern.Contains('|') || options.AsSpan().ContainsAny("imx")) return "";
        var prefix = new StringBuilder();
        for (int at = 1; at < pattern.Length && !char.IsSurrogate(pattern[at]); at++)
        {
            if (pattern[at] == '\\' ? !Special.Contains(pattern[++at]) : Special.Contains(pattern[at])) break;
            if (pattern.AsSpan(at + 1) is ['?' or '*' or '{', ..]) break;
            prefix.Append(pattern[at]);
        }

        return prefix.ToString();
    }

    public Pattern Parse()
    {
        if (_flags.AsSpan().ContainsAnyExcept("imsxu")) throw Refuse($"the options are i, m, s, x and u, not {_flags}");
        if (text.Contains('\0')) throw Refuse(@"write a zero byte as \x00");
        CheckSize();
        var whole = ReadAlternatives(1);
        if (_at < text.Length) throw Refuse("this ) closes nothing");
        int start = whole(0);
        return new Pattern([.. _states], start);
    }

    private Part ReadAlternatives(int depth)
    {
        RawBson.CheckDepth(depth);
        List<Stack<Part>> branches = [[]];
        for (SkipBlanks(); Rest is not ([] or [')', ..]); SkipBlanks())
        {
            if (Take("|")) branches.Add([]);
            else if (ReadAnchor() is not Anchor.None and var anchor) branches[^1].Push(next => Add(new(next, Anchor: anchor)));
            else if ((Take("(") ? ReadGroup(depth) : Step(ReadSet())) is { } atom) branches[^1].Push(ReadRepeats(atom));
        }

        return next => branches.Select(parts => parts.Count == 0 ? Add(new(next)) : parts.Aggregate(next, (after, part) => part(after)))
            .Aggregate((a, b) => Add(new(a, b)));
    }

    private Anchor ReadAnchor() =>
        Take("^") ? Has('m') ? Anchor.LineStart : Anchor.Start
        : Take("$") ? Has('m') ? Anchor.LineEnd : Anchor.LastLineEnd
        : Take(@"\A") ? Anchor.Start
        : Take(@"\z") ? Anchor.End
        : Take(@"\Z") ? Anchor.LastLineEnd
        : Take(@"\b") ? Anchor.Boundary
        : Take(@"\B") ? Anchor.NoBoundary : Anchor.None;

    /// <summary>Null if it only sets options.</summary>
    private Part? ReadGroup(int depth)
    {
        string outer = _flags;
        if (Take(Flags) is { } flags)
        {
            _flags = string.Concat(_flags.Union(flags[1].Value).Except(flags[2].Value));
            if (flags[3].Value == ")") return null;
        }
        else if (Take(GroupName) is null && Rest is ['?' or '*', ..])
        {
            throw Refuse("lookaround and other special groups are not supported; combine patterns with $and and $not");
        }

        var inner = ReadAlternatives(depth + 1);
        _flags = outer;
        return Take(")") ? inner : throw Refuse("a ) is missing");
    }

    private Part ReadRepeats(Part atom)
    {
        SkipBlanks();
        (int Least, int? Most)? counts = Take("*") ? (0, null) : Take("+") ? (1, null) : Take("?") ? (0, 1) : null;
        if (counts is null && Take(Counts) is { } given) counts = (Number(given[1])!.Value, Number(given[given[2].Success ? 3 : 1]));
        if (counts is not var (least, most)) return atom;
        if (most < least) throw Refuse("the counts are out of order");
        Take("?"); // A lazy repeat matches the same strings.
        return next =>
        {
            int first = most is null or 0 ? Add(new(next)) : next;
            if (most is null) _states[first] = new(atom(first), next);
            for (int i = least; i < most; i++) first = Add(new(atom(first), next));
            for (int i = 0; i < least; i++) first = atom(first);
            return first;
        };

        static int? Number(Group digits) => digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : null;
    }

    private RuneSet ReadSet()
    {
        if (Rest is ['*' or '+' or '?', ..] || NearCounts.IsMatch(text, _at)) throw Refuse("this repeat is misplaced or not supported");
        if (Take(".")) return Has('s') ? new(isNegated: true) : new(isNegated: true, rune => rune == '\n');
        RefusePosixClass();
        if (!Take("[")) return new(isNegated: false, ReadClass() ?? ReadRange(isInSet: false));
        bool isNegated = Take("^");
        var parts = new List<Predicate<int>>();
        do
        {
            RefusePosixClass();
            var named = ReadClass();
            if (named is not null && Rest is ['-', not ']', ..]) throw Refuse("a range cannot begin with a class");
            parts.Add(named ?? ReadRange(isInSet: true));
        }
        while (!Take("]"));
        return new(isNegated, [.. parts]);
    }

    private void RefusePosixClass()
    {
        if (Rest is ['[', (':' or '.' or '=') and var mark, .. var rest] && rest.IndexOf(']') is > 0 and var end && rest[end - 1] == mark)
            throw Refuse(@"POSIX classes are not supported; use a range or \p{L}");
    }

    private Predicate<int> ReadRange(bool isInSet)
    {
        int first = ReadRune(), last = isInSet && Rest is ['-', not ']', ..] && Take("-") ? ReadRune() : first;
        return first <= last ? RuneSet.Range(first, last, Has('i')) : throw Refuse("the range is out of order");
    }

    private Predicate<int>? ReadClass()
    {
        if (Rest is not ['\\', var letter, ..] || !"dDwWsSpP".Contains(letter)) return null;
        _at += 2;
        Predicate<int> test = letter switch
        {
            'd' or 'D' => rune => rune is >= '0' and <= '9',
            's' or 'S' => rune => rune is ' ' or (>= '\t' and <= '\r'),
            'w' or 'W' => RuneSet.IsWord,
            _ => ReadCategory(),
        };
        return char.IsLower(letter) ? test : rune => !test(rune);
    }

    private Predicate<int> ReadCategory()
    {
        string name = Take(Property)?[1].Value ?? "?";
        bool[] chosen = Array.ConvertAll(Categories, category => category.StartsWith(name, StringComparison.Ordinal));
        if (!chosen.Contains(true)) throw Refuse(@"expected a general category such as \p{L}");
        if (Has('i') && name is "Lu" or "Ll" or "Lt") throw Refuse(@"with the option i, use \p{L}"); // Versions of PCRE disagree.
        return rune => chosen[(int)CharUnicodeInfo.GetUnicodeCategory(rune)];
    }

    private int ReadRune()
    {
        bool isEscaped = Take(@"\");
        if (Rest.IsEmpty || !Rune.TryGetRuneAt(text, _at, out var rune)) throw Refuse("it is incomplete");
        _at += rune.Utf16SequenceLength;
        if (!isEscaped || !rune.IsAscii || !Rune.IsLetterOrDigit(rune)) return rune.Value;
        if ("aefnrt".IndexOf((char)rune.Value) is >= 0 and var control) return "\a\e\f\n\r\t"[control];
        return rune.Value == 'x' && Take(Hex) is { } hex && Rune.TryCreate(Convert.ToInt32(hex["n"].Value, 16), out var coded)
            ? coded.Value
            : throw Refuse($@"\{rune} is not supported here");
    }

    private Part Step(RuneSet set) => next => Add(new(next, Set: set));

    private int Add(PatternState state)
    {
        _states.Add(state);
        CheckSize();
        return _states.Count - 1;
    }

    private void CheckSize()
    {
        if (text.Length + _states.Count > sizeLeft)
            throw BucketException.Invalid($"the patterns are too large: with all repeats written out, they exceed {SizeMax} parts");
    }

    private bool Has(char flag) => _flags.Contains(flag);

    private void SkipBlanks()
    {
        if (Has('x')) Take(Blank);
    }

    private bool Take(string token)
    {
        bool isNext = Rest.StartsWith(token);
        if (isNext) _at += token.Length;
        return isNext;
    }

    private GroupCollection? Take(Regex token)
    {
        var match = token.Match(text, _at);
        _at += match.Length;
        return match.Success ? match.Groups : null;
    }

    private BucketException Refuse(string reason) => BucketException.Invalid($"invalid pattern at offset {_at}: {reason}");
}
