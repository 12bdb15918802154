using Cluster.Commands.Sets;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.SortedSets;

/// <summary>The commands that take members from either end of a <see cref="SortedSet"/>.</summary>
internal static class SortedPopCommands
{
    private const string ManySyntax = "numkeys key [key ...] <MIN | MAX> [COUNT count]";

    public static readonly DataCommand[] All =
    [
        new("zpopmin", -2, FastWrite | Removes, OneKey, "key [count]", "Removes the members with the lowest scores and returns them.",
            (ref call) => Pop(ref call, highest: false)),
        new("zpopmax", -2, FastWrite | Removes, OneKey, "key [count]", "Removes the members with the highest scores and returns them.",
            (ref call) => Pop(ref call, highest: true)),
        new("bzpopmin", -3, FastWrite | Blocking | Removes, new(1, -2), "key [key ...] timeout",
            "Pops the member with the lowest score, or waits.", (ref call) => PopOrWait(ref call, highest: false)),
        new("bzpopmax", -3, FastWrite | Blocking | Removes, new(1, -2), "key [key ...] timeout",
            "Pops the member with the highest score, or waits.", (ref call) => PopOrWait(ref call, highest: true)),
        new("zmpop", -4, Write | Removes, Counted(1), ManySyntax, "Pops members from the first sorted set that has any.",
            (ref call) => PopMany(ref call, waits: false)),
        new("bzmpop", -5, Write | Blocking | Removes, Counted(2), $"timeout {ManySyntax}", "Like ZMPOP, but waits for a member.",
            (ref call) => PopMany(ref call, waits: true)),
    ];

    private static void Pop(ref CommandCall call, bool highest)
    {
        if (call.Count > 3)
        {
            call.FailSyntax();
            return;
        }

        long count = 1;
        bool hasCount = call.Count == 3;
        if ((hasCount && !CountArguments.TryPopCount(ref call, 2, out count)) || !SortedSet.TryOpen(ref call, 1, out var set)) return;
        count = Math.Min(count, set.Count);
        bool inPairs = hasCount && call.Reply.Protocol == 3;
        call.Reply.ArrayHeader(inPairs ? count : 2 * count);
        Take(ref call, 1, set, count, highest, inPairs);
    }

    private static void PopOrWait(ref CommandCall call, bool highest)
    {
        int keys = call.Count - 2;
        if (!call.TryTimeoutSeconds(call.Count - 1) || !TryOpenFirst(ref call, 1, keys, 1, out int key, out var set)) return;
        if (key == 0)
        {
            call.WaitToPop(KeyType.SortedSet, 1, keys);
            return;
        }

        call.Reply.ArrayHeader(3);
        call.Reply.Bulk(call[key]);
        Take(ref call, key, set, 1, highest, inPairs: false);
    }

    private static void PopMany(ref CommandCall call, bool waits)
    {
        int first = waits ? 3 : 2;
        if (!TryParseMany(ref call, first, out int keys, out bool highest, out long count)) return;
        if ((waits && !call.TryTimeoutSeconds(1)) || !TryOpenFirst(ref call, first, keys, count, out int key, out var set)) return;
        if (key == 0)
        {
            if (waits) call.WaitToPop(KeyType.SortedSet, first, keys, count);
            else call.Reply.NilArray();
            return;
        }

        count = Math.Min(count, set.Count);
        call.Reply.ArrayHeader(2);
        call.Reply.Bulk(call[key]);
        call.Reply.ArrayHeader(count);
        Take(ref call, key, set, count, highest, inPairs: true);
    }

    private static bool TryParseMany(ref CommandCall call, int firstKey, out int keys, out bool highest, out long count)
    {
        (keys, highest, count) = (0, false, 1);
        if (!CountArguments.TryKeyCount(ref call, firstKey - 1, out long declared)) return false;
        if (declared >= call.Count - firstKey) return call.FailSyntax();
        keys = (int)declared;
        int end = firstKey + keys;
        highest = call.Is(end, "MAX"u8);
        if (!highest && !call.Is(end, "MIN"u8)) return call.FailSyntax();
        if (end + 1 == call.Count) return true;
        if (end + 2 == call.Count || !call.Is(end + 1, "COUNT"u8)) return call.FailSyntax();
        return CountArguments.TryAtLeast(ref call, end + 2, 1, out count, "ERR count should be greater than 0"u8)
            && (end + 3 == call.Count || call.FailSyntax());
    }

    /// <summary>Opens the key to pop from. The key is 0 if there is none, or if earlier waiters go first.</summary>
    private static bool TryOpenFirst(ref CommandCall call, int first, int keys, long count, out int key, out SortedSet set)
    {
        for (key = first; key < first + keys; key++)
        {
            if (!call.Keys.Find(call[key]).Exists) continue;
            if (!SortedSet.TryOpen(ref call, key, out set)) return false;
            if (call.MayPop(key, KeyType.SortedSet, spare: set.Count - count)) return true;
            if (!call.MaySkip(key, KeyType.SortedSet, set.Count)) break;
        }

        key = 0;
        set = default;
        return true;
    }

    private static void Take(ref CommandCall call, int key, SortedSet set, long count, bool highest, bool inPairs)
    {
        var range = new RankRange(0, set.Count).Limit(0, count, highest);
        foreach (var element in set.Read(range, highest))
        {
            if (inPairs) call.Reply.ArrayHeader(2);
            call.Reply.Bulk(element.Member);
            call.Reply.Double(element.Score);
        }

        SortedRangeCommands.Remove(ref call, key, set, range, highest ? "zpopmax"u8 : "zpopmin"u8);
    }
}
