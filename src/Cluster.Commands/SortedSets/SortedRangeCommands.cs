using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;
using static Cluster.Commands.SortedSets.RangeKind;

namespace Cluster.Commands.SortedSets;

/// <summary>The commands on ranges of a <see cref="SortedSet"/>. Every range becomes ranks, so counts and offsets cost O(log n).</summary>
internal static class SortedRangeCommands
{
    private const string Options = "[BYSCORE | BYLEX] [REV] [LIMIT offset count]";

    public static readonly DataCommand[] All =
    [
        new("zrange", -4, ReadOnly, OneKey, $"key start stop {Options} [WITHSCORES]", "Returns a range of members.",
            (ref call) => Read(ref call, new Query())),
        new("zrevrange", -4, ReadOnly, OneKey, "key start stop [WITHSCORES]", "Returns a range of ranks, from the highest score.",
            (ref call) => Read(ref call, new Query(Rank, backwards: true))),
        new("zrangebyscore", -4, ReadOnly, OneKey, "key min max [WITHSCORES] [LIMIT offset count]", "Returns a range of scores.",
            (ref call) => Read(ref call, new Query(Score, backwards: false))),
        new("zrevrangebyscore", -4, ReadOnly, OneKey, "key max min [WITHSCORES] [LIMIT offset count]",
            "Returns a range of scores, downwards.", (ref call) => Read(ref call, new Query(Score, backwards: true))),
        new("zrangebylex", -4, ReadOnly, OneKey, "key min max [LIMIT offset count]", "Returns the members between two strings.",
            (ref call) => Read(ref call, new Query(Lex, backwards: false))),
        new("zrevrangebylex", -4, ReadOnly, OneKey, "key max min [LIMIT offset count]",
            "Returns the members between two strings, downwards.", (ref call) => Read(ref call, new Query(Lex, backwards: true))),
        new("zrangestore", -5, Write, TwoKeys, $"destination source min max {Options}", "Stores a range of members.", Store),
        new("zcount", 4, FastRead, OneKey, "key min max", "Counts the members in a range of scores.", (ref call) => Count(ref call, Score)),
        new("zlexcount", 4, FastRead, OneKey, "key min max", "Counts the members between two strings.", (ref call) => Count(ref call, Lex)),
        new("zremrangebyrank", 4, Write | Removes, OneKey, "key start stop", "Removes a range of ranks.",
            (ref call) => Remove(ref call, Rank, "zremrangebyrank"u8)),
        new("zremrangebyscore", 4, Write | Removes, OneKey, "key min max", "Removes a range of scores.",
            (ref call) => Remove(ref call, Score, "zremrangebyscore"u8)),
        new("zremrangebylex", 4, Write | Removes, OneKey, "key min max", "Removes the members between two strings.",
            (ref call) => Remove(ref call, Lex, "zremrangebylex"u8)),
    ];

    /// <summary>Removes a range from the key that the argument names. A whole set is deleted without reading its pages.</summary>
    public static void Remove(ref CommandCall call, int key, SortedSet set, RankRange range, scoped ReadOnlySpan<byte> eventName)
    {
        if (range.Count == 0) return;
        call.Keys.Notify(KeyEvent.SortedSet, eventName, call[key]);
        if (range.Count < set.Count)
        {
            set.Remove(range);
            return;
        }

        call.Keys.Delete(call[key]);
        call.Keys.Notify(KeyEvent.Generic, "del"u8, call[key]);
    }

    private static void Read(ref CommandCall call, Query query)
    {
        if (!query.TrySelect(ref call, key: 1, out var set, out var range)) return;
        call.Reply.ElementsHeader(range.Count, query.WithScores);
        foreach (var element in set.Read(range, query.Backwards)) call.Reply.Element(element.Member, element.Score, query.WithScores);
    }

    private static void Store(ref CommandCall call)
    {
        var query = new Query { IsStored = true };
        if (!query.TrySelect(ref call, key: 2, out var set, out var range)) return;
        var result = SortedSet.Create(call.Keys);
        foreach (var element in set.Read(range, backwards: false)) result.Put(element.Member, element.Score, old: null);
        call.StoreResult(1, result, "zrangestore"u8);
    }

    private static void Count(ref CommandCall call, RangeKind kind)
    {
        if (RangeBounds.TryParse(ref call, kind, 2, 3, out var bounds) && SortedSet.TryOpen(ref call, 1, out var set))
            call.Reply.Integer(bounds.In(set).Count);
    }

    private static void Remove(ref CommandCall call, RangeKind kind, scoped ReadOnlySpan<byte> eventName)
    {
        if (!RangeBounds.TryParse(ref call, kind, 2, 3, out var bounds) || !SortedSet.TryOpen(ref call, 1, out var set)) return;
        var range = bounds.In(set);
        Remove(ref call, 1, set, range, eventName);
        call.Reply.Integer(range.Count);
    }

    /// <summary>The options of a range. An older command fixes the kind and the direction by its name.</summary>
    private struct Query(RangeKind? kind, bool? backwards)
    {
        private RangeKind? _kind = kind;
        private bool? _backwards = backwards;
        private long _offset;
        private long _count = -1;

        public Query() : this(null, null)
        {
        }

        public bool IsStored { get; init; }

        public bool WithScores { get; private set; }

        public readonly bool Backwards => _backwards == true;

        /// <summary>Reads the arguments from the key on.</summary>
        public bool TrySelect(ref CommandCall call, int key, out SortedSet set, out RankRange range)
        {
            (set, range) = (default, default);
            if (!TryParseOptions(ref call, key + 3)) return false;
            var kind = _kind ?? Rank;
            if (kind == Rank && _count != -1)
                return call.Fail("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"u8);
            if (kind == Lex && WithScores) return call.Fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX"u8);

            var (min, max) = Backwards && kind != Rank ? (key + 2, key + 1) : (key + 1, key + 2);
            if (!RangeBounds.TryParse(ref call, kind, min, max, out var bounds) || !SortedSet.TryOpen(ref call, key, out set)) return false;
            range = bounds.In(set, Backwards);
            if (kind != Rank) range = range.Limit(_offset, _count, Backwards);
            return true;
        }

        private bool TryParseOptions(ref CommandCall call, int first)
        {
            for (int i = first; i < call.Count; i++)
            {
                if (!IsStored && call.Is(i, "WITHSCORES"u8)) WithScores = true;
                else if (_backwards is null && call.Is(i, "REV"u8)) _backwards = true;
                else if (_kind is null && call.Is(i, "BYSCORE"u8)) _kind = Score;
                else if (_kind is null && call.Is(i, "BYLEX"u8)) _kind = Lex;
                else if (i + 2 >= call.Count || !call.Is(i, "LIMIT"u8)) return call.FailSyntax();
                else if (!call.TryInteger(++i, out _offset) || !call.TryInteger(++i, out _count)) return false;
            }

            return true;
        }
    }
}
