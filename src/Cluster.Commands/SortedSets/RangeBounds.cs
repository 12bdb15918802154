using System.Globalization;

namespace Cluster.Commands.SortedSets;

/// <summary>What the bounds of a range in a sorted set refer to.</summary>
internal enum RangeKind
{
    Rank,
    Score,
    Lex,
}

/// <summary>Two arguments that bound a range of a sorted set. They are checked first, and later turned into ranks.</summary>
internal readonly ref struct RangeBounds
{
    private readonly RangeKind _kind;
    private readonly Bound _min;
    private readonly Bound _max;

    private RangeBounds(RangeKind kind, Bound min, Bound max)
    {
        _kind = kind;
        _min = min;
        _max = max;
    }

    public static bool TryParse(scoped ref CommandCall call, RangeKind kind, int minAt, int maxAt, out RangeBounds bounds)
    {
        bool isValid = Bound.TryParse(kind, call[minAt], out var min) & Bound.TryParse(kind, call[maxAt], out var max);
        bounds = new RangeBounds(kind, min, max);
        return isValid || call.Fail(kind switch
        {
            RangeKind.Rank => CommandCall.NotAnInteger,
            RangeKind.Score => "ERR min or max is not a float"u8,
            _ => "ERR min or max not valid string range item"u8,
        });
    }

    /// <param name="backwards">Bounds that are ranks count from the highest score.</param>
    public RankRange In(SortedSet set, bool backwards = false)
    {
        if (set.Count == 0) return default;
        return _kind switch
        {
            RangeKind.Rank => OfRanks(set.Count, backwards),
            RangeKind.Score => new RankRange(set.CountBelow(_min.Score, _min.IsExclusive), set.CountBelow(_max.Score, !_max.IsExclusive)),
            _ => new RankRange(CountBelow(set, _min, _min.IsExclusive), CountBelow(set, _max, !_max.IsExclusive)),
        };
    }

    private RankRange OfRanks(long count, bool backwards)
    {
        long start = Math.Clamp(_min.Rank < 0 ? _min.Rank + count : _min.Rank, 0, count);
        long end = Math.Clamp(_max.Rank < 0 ? _max.Rank + count : _max.Rank, -1, count - 1) + 1;
        return backwards ? new RankRange(count - end, count - start) : new RankRange(start, end);
    }

    /// <summary>Members are in order if all scores are equal. Otherwise the result is right only if they happen to be.</summary>
    private static long CountBelow(SortedSet set, Bound bound, bool orEqual)
    {
        if (bound.Text[0] == '-') return 0;
        if (bound.Text[0] == '+') return set.Count;
        var member = bound.Text[1..];
        double score = set.At(0).Score;
        if (score == set.At(set.Count - 1).Score) return set.RankOf(score, member, out bool found) + (found && orEqual ? 1 : 0);

        long low = 0, high = set.Count;
        while (low < high)
        {
            long middle = (low + high) / 2;
            if (set.At(middle).Member.SequenceCompareTo(member) < (orEqual ? 1 : 0)) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private ref struct Bound
    {
        public ReadOnlySpan<byte> Text;
        public long Rank;
        public double Score;

        public readonly bool IsExclusive => Text is [(byte)'(', ..];

        public static bool TryParse(RangeKind kind, ReadOnlySpan<byte> text, out Bound bound)
        {
            bound = new Bound { Text = text };
            return kind switch
            {
                RangeKind.Rank => StrictInteger.TryParse(text, out bound.Rank),
                RangeKind.Score => TryParseScore(bound.IsExclusive ? text[1..] : text, out bound.Score),
                _ => text is [(byte)'-' or (byte)'+'] or [(byte)'(' or (byte)'[', ..],
            };
        }

        /// <summary>Redis is more lenient here than with a score: no text is 0, spaces may lead, and a number may overflow.</summary>
        private static bool TryParseScore(ReadOnlySpan<byte> text, out double score)
        {
            const NumberStyles styles = NumberStyles.Float & ~NumberStyles.AllowTrailingWhite;
            score = 0;
            return text.IsEmpty || DoubleText.TryParse(text, out score)
                || (double.TryParse(text, styles, CultureInfo.InvariantCulture, out score) && !double.IsNaN(score));
        }
    }
}
