using System.Buffers;
using System.Text;

namespace Cluster.Buckets.Patterns;

internal enum Anchor { None, Start, LineStart, End, LastLineEnd, LineEnd, Boundary, NoBoundary }

/// <summary>With a set it takes one character. Otherwise it goes on to both successors where its anchor holds.</summary>
internal readonly record struct PatternState(int Next, int Other = -1, RuneSet? Set = null, Anchor Anchor = Anchor.None);

/// <summary>
/// A regular expression as an automaton that visits each state at most once per character. State 0 is the match. Thread-safe.
/// The framework's linear engine cannot give PCRE's answers: it reads UTF-16 units, and its \b and its ^ of a line hold elsewhere.
/// </summary>
internal sealed class Pattern
{
    private const long StepsPerDocument = 100_000_000;

    [ThreadStatic]
    private static long t_steps;

    private readonly PatternState[] _states;
    private readonly int _start;

    /// <summary>The bytes at which a match can begin after the first; null if it may be empty.</summary>
    private readonly SearchValues<byte>? _openers;

    public Pattern(PatternState[] states, int start)
    {
        (_states, _start) = (states, start);
        var (reached, open, sets) = (new HashSet<int>(), new Stack<int>([start]), new List<RuneSet>());
        while (open.TryPop(out int at))
        {
            if (at == 0) return;
            if (at < 0 || !reached.Add(at) || states[at].Anchor == Anchor.Start) continue;
            if (states[at].Set is { } set) sets.Add(set);
            else Array.ForEach([states[at].Next, states[at].Other], open.Push);
        }

        _openers = SearchValues.Create([.. Enumerable.Range(0, 256)
            .Where(first => sets.Exists(set => first >= 0xC0 || (first < 0x80 && set.Contains(first)))).Select(first => (byte)first)]);
    }

    public int Size => _states.Length;

    /// <summary>All patterns that this thread runs until the next call share one limit.</summary>
    public static void BeginDocument() => t_steps = 0;

    public bool IsMatch(ReadOnlySpan<byte> text)
    {
        int[] scratch = ArrayPool<int>.Shared.Rent(4 * Size);
        bool found = Run(text, scratch.AsSpan(0, Size), scratch.AsSpan(Size, Size), scratch.AsSpan(2 * Size), ref t_steps);
        ArrayPool<int>.Shared.Return(scratch);
        return found;
    }

    private static bool Holds(Anchor anchor, ReadOnlySpan<byte> text, int at) => anchor switch
    {
        Anchor.None => true,
        Anchor.Start => at == 0,
        Anchor.LineStart => at == 0 || (text[at - 1] == '\n' && at < text.Length),
        Anchor.End => at == text.Length,
        Anchor.LastLineEnd => text[at..] is [] or [(byte)'\n'],
        Anchor.LineEnd => at == text.Length || text[at] == '\n',
        _ => ((at > 0 && RuneSet.IsWord(text[at - 1])) ^ (at < text.Length && RuneSet.IsWord(text[at]))) == (anchor == Anchor.Boundary),
    };

    private bool Run(ReadOnlySpan<byte> text, Span<int> visitedAt, Span<int> next, Span<int> open, ref long steps)
    {
        visitedAt.Fill(-1);
        steps += (Size + text.Length) / 16; // the vectorized work
        for (int at = 0, alive = 0; ;)
        {
            Rune.DecodeFromUtf8(text[at..], out var rune, out int length);
            next[..alive].CopyTo(open);
            open[alive] = _start;
            int count = alive + 1;
            for (alive = 0; count > 0; steps++)
            {
                int index = open[--count];
                if (index == 0) return true;
                if (visitedAt[index] == at) continue;
                visitedAt[index] = at;
                ref readonly var state = ref _states[index];
                if (state.Set is { } set)
                {
                    if (set.Contains(rune.Value)) next[alive++] = state.Next;
                    if ((steps += set.CostOf(rune.Value)) > StepsPerDocument) break;
                }
                else if (Holds(state.Anchor, text, at))
                {
                    open[count++] = state.Next;
                    if (state.Other >= 0) open[count++] = state.Other;
                }
            }

            if (steps > StepsPerDocument)
                throw BucketException.Invalid($"the patterns need more than {StepsPerDocument} steps for one document; simplify them");
            if (at == text.Length) return false;
            at += length;
            if (alive > 0 || _openers is null) continue;
            int skipped = text[at..].IndexOfAny(_openers);
            if (skipped < 0) return false;
            at += skipped;
        }
    }
}
