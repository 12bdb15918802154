using System.Runtime.CompilerServices;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Matches a Lua pattern by backtracking. Unlike the native matcher it counts its work, so it can be interrupted.</summary>
internal ref struct PatternMatcher(LuaStack lua, ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern)
{
    public const int NoMatch = -1;

    private const int CapturesMax = 32;
    private const int DepthMax = 2000;
    private const int Unfinished = -1;
    private const int PositionOnly = -2;

    private readonly LuaStack _lua = lua;
    private readonly ReadOnlySpan<byte> _text = text;
    private readonly ReadOnlySpan<byte> _pattern = pattern;
    private Captures _captures;
    private int _count;
    private int _work;

    /// <summary>Returns the end of the match that begins there.</summary>
    public int MatchAt(int start)
    {
        _count = 0;
        return Match(start, 0, 0);
    }

    /// <summary>Pushes the captures of the last match. Without captures that is the whole match.</summary>
    public readonly int PushCaptures(int start, int end, bool orWhole = true)
    {
        int count = _count == 0 && orWhole ? 1 : _count;
        _lua.ReserveResults(count, "too many captures");
        for (int i = 0; i < count; i++) PushCapture(i, start, end);
        return count;
    }

    public readonly void PushCapture(int index, int start, int end)
    {
        if (index > 0 && index >= _count) throw new LuaException("invalid capture index");
        var (from, length) = _count == 0 ? (start, end - start) : _captures[index];
        if (length == Unfinished) throw new LuaException("unfinished capture");
        if (length == PositionOnly) _lua.Push(from + 1);
        else _lua.Push(_text.Slice(from, length));
    }

    private static bool IsInClass(char next, char name)
    {
        bool? isMember = !char.IsAsciiLetter(name) ? null : (char)(name | 0x20) switch
        {
            'a' => char.IsAsciiLetter(next),
            'c' => next is < ' ' or '\x7f',
            'd' => char.IsAsciiDigit(next),
            'l' => char.IsAsciiLetterLower(next),
            'p' => next is > ' ' and < '\x7f' && !char.IsAsciiLetterOrDigit(next),
            's' => next is ' ' or (>= '\t' and <= '\r'),
            'u' => char.IsAsciiLetterUpper(next),
            'w' => char.IsAsciiLetterOrDigit(next),
            'x' => char.IsAsciiHexDigit(next),
            'z' => next == 0,
            _ => null,
        };
        return isMember is null ? next == name : isMember == char.IsAsciiLetterLower(name);
    }

    /// <param name="set">What is between the brackets.</param>
    private static bool IsInSet(char next, ReadOnlySpan<byte> set)
    {
        bool isNegated = set[0] == '^';
        for (int i = isNegated ? 1 : 0; i < set.Length; i++)
        {
            bool isMember;
            if (set[i] == '%' && i + 1 < set.Length) isMember = IsInClass(next, (char)set[++i]);
            else if (i + 2 < set.Length && set[i + 1] == '-')
            {
                isMember = set[i] <= next && next <= set[i + 2];
                i += 2;
            }
            else isMember = set[i] == next;

            if (isMember) return !isNegated;
        }

        return isNegated;
    }

    private readonly char PatternAt(int index) => index < _pattern.Length ? (char)_pattern[index] : '\0';

    private void Count(int bytes)
    {
        if ((_work += bytes) < 1024) return;
        _lua.Spend(_work / 16);
        _work = 0;
    }

    private int Match(int at, int item, int depth)
    {
        if (depth > DepthMax || (depth % 64 == 63 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
            throw new LuaException("pattern too complex");
        while (at != NoMatch && item < _pattern.Length)
        {
            Count(1 + depth / 8);
            switch (PatternAt(item), PatternAt(item + 1))
            {
                case ('(', ')'): return Open(at, item + 2, PositionOnly, depth);
                case ('(', _): return Open(at, item + 1, Unfinished, depth);
                case (')', _): return Close(at, item + 1, depth);
                case ('$', _) when item + 1 == _pattern.Length: return at == _text.Length ? at : NoMatch;
                case ('%', 'b'):
                    at = SkipBalanced(at, item + 2);
                    item += 4;
                    continue;
                case ('%', 'f'):
                    if (!IsFrontier(at, item + 2)) return NoMatch;
                    item = EndOfClass(item + 2);
                    continue;
                case ('%', >= '0' and <= '9'):
                    at = SkipCapture(at, PatternAt(item + 1) - '1');
                    item += 2;
                    continue;
            }

            int end = EndOfClass(item);
            if (PatternAt(end) is '?' or '*' or '+' or '-') return Repeat(at, item, end, depth);
            at = Accepts(at, item, end) ? at + 1 : NoMatch;
            item = end;
        }

        return at;
    }

    private int Repeat(int at, int item, int end, int depth)
    {
        char quantifier = PatternAt(end);
        if (quantifier == '-')
        {
            do
            {
                if (Match(at, end + 1, depth + 1) is not NoMatch and var shortest) return shortest;
            }
            while (Accepts(at++, item, end));

            return NoMatch;
        }

        int count = 0;
        while ((quantifier != '?' || count == 0) && Accepts(at + count, item, end)) count++;
        for (; count >= (quantifier == '+' ? 1 : 0); count--)
            if (Match(at + count, end + 1, depth + 1) is not NoMatch and var longest) return longest;
        return NoMatch;
    }

    private bool Accepts(int at, int item, int end)
    {
        Count(end - item);
        if (at >= _text.Length) return false;
        char next = (char)_text[at];
        return PatternAt(item) switch
        {
            '.' => true,
            '%' => IsInClass(next, PatternAt(item + 1)),
            '[' => IsInSet(next, _pattern[(item + 1)..(end - 1)]),
            var literal => literal == next,
        };
    }

    private readonly int EndOfClass(int item)
    {
        if (PatternAt(item) == '%')
            return item + 1 < _pattern.Length ? item + 2 : throw new LuaException("malformed pattern (ends with '%')");
        if (PatternAt(item++) != '[') return item;
        if (PatternAt(item) == '^') item++;
        do
        {
            if (item >= _pattern.Length) throw new LuaException("malformed pattern (missing ']')");
            item += PatternAt(item) == '%' ? 2 : 1;
        }
        while (PatternAt(item) != ']');

        return item + 1;
    }

    private int Open(int at, int item, int length, int depth)
    {
        if (_count == CapturesMax) throw new LuaException("too many captures");
        _captures[_count++] = (at, length);
        int end = Match(at, item, depth + 1);
        if (end == NoMatch) _count--;
        return end;
    }

    private int Close(int at, int item, int depth)
    {
        int open = _count - 1;
        while (open >= 0 && _captures[open].Length != Unfinished) open--;
        if (open < 0) throw new LuaException("invalid pattern capture");
        _captures[open].Length = at - _captures[open].Start;
        int end = Match(at, item, depth + 1);
        if (end == NoMatch) _captures[open].Length = Unfinished;
        return end;
    }

    private int SkipBalanced(int at, int item)
    {
        if (item + 1 >= _pattern.Length) throw new LuaException("unbalanced pattern");
        if (at >= _text.Length || _text[at] != _pattern[item]) return NoMatch;
        for (int open = 1; ++at < _text.Length; Count(1))
        {
            if (_text[at] != _pattern[item + 1]) open += _text[at] == _pattern[item] ? 1 : 0;
            else if (--open == 0) return at + 1;
        }

        return NoMatch;
    }

    private bool IsFrontier(int at, int item)
    {
        if (PatternAt(item) != '[') throw new LuaException("missing '[' after '%f' in pattern");
        var set = _pattern[(item + 1)..(EndOfClass(item) - 1)];
        Count(set.Length);
        return !IsInSet(at == 0 ? '\0' : (char)_text[at - 1], set) && IsInSet(at == _text.Length ? '\0' : (char)_text[at], set);
    }

    private int SkipCapture(int at, int index)
    {
        if (index < 0 || index >= _count || _captures[index].Length == Unfinished) throw new LuaException("invalid capture index");
        var (start, length) = _captures[index];
        if (length == PositionOnly) return NoMatch;
        Count(length / 16);
        return _text[at..].StartsWith(_text.Slice(start, length)) ? at + length : NoMatch;
    }

    [InlineArray(CapturesMax)]
    private struct Captures
    {
        private (int Start, int Length) _first;
    }
}
