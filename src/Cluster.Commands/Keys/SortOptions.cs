using Cluster.Commands.Placement;

namespace Cluster.Commands.Keys;

/// <summary>The arguments of SORT. A place is an index of an argument, or 0 if the option is missing.</summary>
internal struct SortOptions
{
    public bool IsDescending;
    public bool IsAlphabetic;

    /// <summary>A BY pattern has no star, so all elements have the same weight.</summary>
    public bool KeepsOrder;

    public long Offset;
    public long Limit;
    public int ByAt;
    public int StoreAt;

    /// <summary>The places of the GET patterns; null if there is none.</summary>
    public List<int>? GetsAt;

    public static bool TryParse(ref CommandCall call, bool mayStore, out SortOptions options)
    {
        options = new SortOptions { Limit = -1 };
        for (int i = 2; i < call.Count; i += 1 + ValuesOf(call.Arguments, i))
        {
            if (i + ValuesOf(call.Arguments, i) >= call.Count) return call.FailSyntax();
            if (call.Is(i, "ASC"u8) || call.Is(i, "DESC"u8)) options.IsDescending = call.Is(i, "DESC"u8);
            else if (call.Is(i, "ALPHA"u8)) options.IsAlphabetic = true;
            else if (call.Is(i, "GET"u8)) (options.GetsAt ??= []).Add(i + 1);
            else if (call.Is(i, "STORE"u8) && mayStore) options.StoreAt = i + 1;
            else if (call.Is(i, "BY"u8) && call[i + 1].Contains((byte)'*')) options.ByAt = i + 1;
            else if (call.Is(i, "BY"u8)) options.KeepsOrder = true;
            else if (!call.Is(i, "LIMIT"u8)) return call.FailSyntax();
            else if (!call.TryInteger(i + 1, out options.Offset) || !call.TryInteger(i + 2, out options.Limit)) return false;
        }

        return true;
    }

    /// <summary>Only the last STORE counts.</summary>
    public static void FindDestination(CommandArguments arguments, List<int> keys)
    {
        int destination = 0;
        for (int i = 2; i + 1 < arguments.Count; i += 1 + ValuesOf(arguments, i))
            if (arguments.Is(i, "STORE"u8)) destination = i + 1;
        if (destination > 0) keys.Add(destination);
    }

    /// <summary>Whether a pattern lacks a fixed hash tag that leads to the destination's shard.</summary>
    public static bool MayCrossShards(CommandArguments arguments, int database, ShardMap shards)
    {
        List<int> keys = [1];
        FindDestination(arguments, keys);
        for (int i = 2; shards.OnlyShardOf(database) is null && i + 1 < arguments.Count; i += 1 + ValuesOf(arguments, i))
        {
            var pattern = arguments[i + 1];
            int star = pattern.IndexOf((byte)'*'), open = pattern.IndexOf((byte)'{'), close = pattern.IndexOf((byte)'}');
            if (star < 0 || !(arguments.Is(i, "BY"u8) || arguments.Is(i, "GET"u8))) continue;
            bool hasTag = open >= 0 && close > open + 1 && (star < open || star > close);
            if (!hasTag || shards.ShardOf(database, pattern) != shards.ShardOf(database, arguments[keys[^1]])) return true;
        }

        return false;
    }

    /// <summary>What LIMIT leaves of that many elements.</summary>
    public readonly (long Start, long Count) RangeOf(long elements)
    {
        long start = Math.Clamp(Offset, 0, elements);
        return (start, Limit < 0 ? elements - start : Math.Min(Limit, elements - start));
    }

    private static int ValuesOf(CommandArguments arguments, int option) => arguments.Is(option, "LIMIT"u8) ? 2
        : arguments.Is(option, "BY"u8) || arguments.Is(option, "GET"u8) || arguments.Is(option, "STORE"u8) ? 1
        : 0;
}
