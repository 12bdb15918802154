using Cluster.Archive.Chain;

namespace Cluster.Archive.Restore;

/// <param name="Possible">The outer bounds; null if a shard has no chain.</param>
/// <param name="Windows">The parts of it that lie in no hole, ascending.</param>
internal sealed record RestorePeriods(RestoreRange? Possible, IReadOnlyList<RestoreRange> Windows)
{
    public static RestorePeriods Of(IReadOnlyList<ShardChains> shards) => new(RestorePlanner.Possible(shards), RestoreWindows.Of(shards));
}

/// <summary>The spans of time in which no shard has a hole. Pure.</summary>
internal static class RestoreWindows
{
    public static List<RestoreRange> Of(IReadOnlyList<ShardChains> shards)
    {
        List<RestoreRange> windows = RestorePlanner.Possible(shards) is { } possible ? [possible] : [];
        foreach (var shard in shards)
        {
            var covered = shard.Branches.SelectMany(Covered).ToList();
            var common = windows.SelectMany(_ => covered, static (one, other) =>
                new RestoreRange(Math.Max(one.From, other.From), Math.Min(one.Through, other.Through)));
            windows = [.. common.Where(static window => !window.IsEmpty)];
        }

        return windows;
    }

    private static List<RestoreRange> Covered(ShardChains shard)
    {
        var covered = new List<RestoreRange>();
        foreach (var chain in shard.Chains)
        {
            var (from, through) = (chain.Start is null ? 0 : shard.Times.From(chain), shard.CompleteThrough(chain.End));
            from = Math.Max(from, shard.Begun);
            if (covered is [.., var last] && from <= last.Through)
                covered[^1] = last with { Through = Math.Max(last.Through, through) };
            else
                covered.Add(new RestoreRange(from, through));
        }

        return covered;
    }
}
