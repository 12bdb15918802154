using System.Diagnostics.CodeAnalysis;
using Cluster.Commands.Sets;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;
using static Cluster.Commands.Sets.SetOperation;

namespace Cluster.Commands.SortedSets;

/// <summary>The commands whose result is a <see cref="Combination"/> with scores.</summary>
internal static class SortedCombinationCommands
{
    private const string Operands = "numkeys key [key ...]";
    private const string Weighted = $"{Operands} [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]";

    private static readonly KeyPositions DestinationAndCounted = new(1, 1, CountAt: 2);

    public static readonly DataCommand[] All =
    [
        new("zunion", -3, ReadOnly, Counted(1), $"{Weighted} [WITHSCORES]", "Returns the union of sorted sets.",
            (ref call) => Read(ref call, Union)),
        new("zinter", -3, ReadOnly, Counted(1), $"{Weighted} [WITHSCORES]", "Returns the intersection of sorted sets.",
            (ref call) => Read(ref call, Intersection)),
        new("zdiff", -3, ReadOnly, Counted(1), $"{Operands} [WITHSCORES]", "Returns the members that only the first sorted set has.",
            (ref call) => Read(ref call, Difference)),
        new("zunionstore", -4, Write, DestinationAndCounted, $"destination {Weighted}", "Stores the union of sorted sets.",
            (ref call) => Store(ref call, Union, "zunionstore"u8)),
        new("zinterstore", -4, Write, DestinationAndCounted, $"destination {Weighted}", "Stores the intersection of sorted sets.",
            (ref call) => Store(ref call, Intersection, "zinterstore"u8)),
        new("zdiffstore", -4, Write, DestinationAndCounted, $"destination {Operands}",
            "Stores the members that only the first sorted set has.", (ref call) => Store(ref call, Difference, "zdiffstore"u8)),
        new("zintercard", -3, ReadOnly, Counted(1), $"{Operands} [LIMIT limit]", "Counts the intersection of sorted sets.", CountCommon),
    ];

    private static void Read(ref CommandCall call, SetOperation operation)
    {
        if (!TryEvaluate(ref call, operation, isStored: false, out var result, out bool withScores)) return;
        call.Reply.ElementsHeader(result.Count, withScores);
        foreach (var element in result)
        {
            double score = element.Score;
            if (score == 0 && result.Collection.Table.TryFind(element.Member, out var entry)) score = SortedSet.SignedScoreOf(entry);
            call.Reply.Element(element.Member, score, withScores);
        }
    }

    private static void Store(ref CommandCall call, SetOperation operation, scoped ReadOnlySpan<byte> eventName)
    {
        if (TryEvaluate(ref call, operation, isStored: true, out var result, out _)) call.StoreResult(1, result, eventName);
    }

    private static void CountCommon(ref CommandCall call)
    {
        if (!TryOpen(ref call, Intersection, 2, out var combination)) return;
        if (CountArguments.TryLimit(ref call, 2 + combination.Count, out long limit)) call.Reply.Integer(combination.CountCommon(limit));
    }

    private static bool TryOpen(ref CommandCall call, SetOperation operation, int first, [NotNullWhen(true)] out Combination? combination)
    {
        combination = null;
        if (!call.TryInteger(first - 1, out long keys)) return false;
        if (keys < 1) call.Fail($"ERR at least 1 input key is needed for '{call.Name}' command");
        else if (keys > call.Count - first) call.FailSyntax();
        else combination = new Combination(call.Keys, operation, KeyType.SortedSet, (int)keys);
        return combination is not null && combination.TryOpen(ref call, first);
    }

    private static bool TryEvaluate(ref CommandCall call, SetOperation operation, bool isStored, out SortedSet result, out bool withScores)
    {
        (result, withScores) = (default, false);
        int first = isStored ? 3 : 2;
        if (!TryOpen(ref call, operation, first, out var combination)) return false;
        for (int i = first + combination.Count; i < call.Count; i++)
        {
            if (!isStored && call.Is(i, "WITHSCORES"u8)) withScores = true;
            else if (operation == Difference) return call.FailSyntax();
            else if (!TryParseWeighting(ref call, combination, ref i)) return false;
        }

        if (isStored) combination.AdmitStore();
        result = new SortedSet(call.Keys, combination.Evaluate());
        result.BuildOrder();
        return true;
    }

    /// <summary>Reads WEIGHTS or AGGREGATE, and moves the index to its last argument.</summary>
    private static bool TryParseWeighting(ref CommandCall call, Combination combination, ref int i)
    {
        if (call.Is(i, "WEIGHTS"u8) && i + combination.Count < call.Count)
        {
            for (int operand = 0; operand < combination.Count; operand++)
            {
                if (!call.TryDouble(++i, out double weight, "ERR weight value is not a float"u8)) return false;
                combination.SetWeight(operand, weight);
            }

            return true;
        }

        if (!call.Is(i, "AGGREGATE"u8) || ++i == call.Count) return call.FailSyntax();
        if (call.Is(i, "SUM"u8)) combination.Aggregate = Aggregate.Sum;
        else if (call.Is(i, "MIN"u8)) combination.Aggregate = Aggregate.Min;
        else if (call.Is(i, "MAX"u8)) combination.Aggregate = Aggregate.Max;
        else if (call.Is(i, "COUNT"u8)) combination.Aggregate = Aggregate.Count;
        else return call.FailSyntax();
        return true;
    }
}
