using System.Runtime.InteropServices;
using Cluster.Commands.Sets;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.SortedSets;

/// <summary>The commands on single members of a <see cref="SortedSet"/>.</summary>
internal static class SortedSetCommands
{
    public static readonly DataCommand[] All =
    [
        new("zadd", -4, FastWrite | Combinable, OneKey, "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
            "Adds members to a sorted set, or changes their scores.", (ref call) => Add(ref call, default)),
        new("zincrby", 4, FastWrite | Combinable, OneKey, "key increment member", "Adds a number to a member's score.",
            (ref call) => Add(ref call, new ScoreUpdate { Increments = true })),
        new("zrem", -3, FastWrite | Removes, OneKey, "key member [member ...]", "Removes members from a sorted set.", Remove),
        new("zcard", 2, FastRead | Direct, OneKey, "key", "Counts the members of a sorted set.", Count),
        new("zscore", 3, FastRead | Direct, OneKey, "key member", "Returns the score of a member.", Score),
        new("zmscore", -3, FastRead | Direct, OneKey, "key member [member ...]", "Returns the scores of members.", Scores),
        new("zrank", -3, FastRead, OneKey, "key member [WITHSCORE]", "Returns a member's rank, counted from the lowest score.",
            (ref call) => Rank(ref call, backwards: false)),
        new("zrevrank", -3, FastRead, OneKey, "key member [WITHSCORE]", "Returns a member's rank, counted from the highest score.",
            (ref call) => Rank(ref call, backwards: true)),
        new("zrandmember", -2, ReadOnly, OneKey, "key [count [WITHSCORES]]", "Returns random members of a sorted set.",
            (ref call) => RandomEntries.Reply(ref call, KeyType.SortedSet)),
        new("zscan", -3, ReadOnly, OneKey, TableScan.Syntax + " [NOSCORES]", "Iterates over the members and scores of a sorted set.",
            (ref call) => TableScan.Reply(ref call, KeyType.SortedSet)),
    ];

    private static void Add(ref CommandCall call, ScoreUpdate update)
    {
        int first = update.Parse(call.Arguments, hasScoreOptions: true);
        if (!TryCheck(ref call, update, call.Count - first)) return;
        var scores = MemoryMarshal.Cast<byte, double>(call.Keys.RentBuffer().Reserve((call.Count - first) / 2 * sizeof(double)));
        call.Keys.Spend(scores.Length);
        for (int i = 0; i < scores.Length; i++)
            if (!call.TryDouble(first + 2 * i, out scores[i])) return;
        update.Run(ref call, scores, stride: 2);
    }

    private static bool TryCheck(ref CommandCall call, ScoreUpdate update, int arguments)
    {
        if (arguments == 0 || arguments % 2 != 0) return call.FailSyntax();
        if (update.OnlyNew && update.OnlyExisting) return call.Fail("ERR XX and NX options at the same time are not compatible"u8);
        if (update.OnlyNew ? update.OnlyGreater || update.OnlyLess : update.OnlyGreater && update.OnlyLess)
            return call.Fail("ERR GT, LT, and/or NX options at the same time are not compatible"u8);
        return !update.Increments || arguments == 2 || call.Fail("ERR INCR option supports a single increment-element pair"u8);
    }

    private static void Remove(ref CommandCall call)
    {
        if (!SortedSet.TryOpen(ref call, 1, out var set)) return;
        long removed = 0;
        for (int i = 2; i < call.Count; i++) removed += set.Remove(call[i]) ? 1 : 0;
        if (removed > 0) call.Keys.Notify(KeyEvent.SortedSet, "zrem"u8, call[1]);
        call.Reply.Integer(removed);
    }

    private static void Count(ref CommandCall call)
    {
        if (SortedSet.TryOpen(ref call, 1, out var set)) call.Reply.Integer(set.Count);
    }

    private static void Score(ref CommandCall call)
    {
        if (SortedSet.TryOpen(ref call, 1, out var set)) ReplyScore(ref call, set, 2);
    }

    private static void Scores(ref CommandCall call)
    {
        if (!SortedSet.TryOpen(ref call, 1, out var set)) return;
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++) ReplyScore(ref call, set, i);
    }

    private static void ReplyScore(ref CommandCall call, SortedSet set, int member)
    {
        if (set.TryScore(call[member], out double score)) call.Reply.Double(score);
        else call.Reply.Nil();
    }

    private static void Rank(ref CommandCall call, bool backwards)
    {
        bool withScore = call.Count > 3;
        if (call.Count > 4) call.FailArity();
        else if (withScore && !call.Is(3, "WITHSCORE"u8)) call.FailSyntax();
        else if (SortedSet.TryOpen(ref call, 1, out var set)) ReplyRank(ref call, set, backwards, withScore);
    }

    private static void ReplyRank(ref CommandCall call, SortedSet set, bool backwards, bool withScore)
    {
        if (!set.TryScore(call[2], out double score))
        {
            if (withScore) call.Reply.NilArray();
            else call.Reply.Nil();
            return;
        }

        long rank = set.RankOf(score, call[2], out _);
        if (withScore) call.Reply.ArrayHeader(2);
        call.Reply.Integer(backwards ? set.Count - 1 - rank : rank);
        if (withScore) call.Reply.Double(score);
    }
}
