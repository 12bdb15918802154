using Cluster.Archive.Chain;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Moves;

/// <summary>Plans a restore across moves: it cuts each shard, and keeps the <see cref="MoveChoice"/>. Pure.</summary>
internal sealed class MovePlanner(MoveHistory history, IReadOnlyList<ShardChains> shards)
{
    private readonly Dictionary<int, ShardChains> _chains = shards.ToDictionary(static shard => shard.Shard);

    public RestorePlan Plan(RestoreTarget target)
    {
        var move = target.OnlyRecords
            ? target.Records.Keys.Where(history.Has).Select(shard => history[shard].BornIn).DefaultIfEmpty(history.Finished).First()
            : MoveChoice.Make(history, shard => IsReady(shard, target), shard => IsSealed(shard, target));
        var chosen = ShardsAfter(move);
        var unused = target.Records.Keys.Where(shard => history.Has(shard) && !chosen.Exists(chains => chains.Shard == shard));
        var plan = RestorePlanner.Plan(chosen, target.Without(unused), MovePeriods.Of(history, this));
        return plan with { Move = move, Problems = [.. plan.Problems, .. RecordProblems(target, chosen)] };
    }

    /// <summary>What a restore of the latest state loses by stopping at that move.</summary>
    /// <param name="ends">Last records that were archived before these chains were listed.</param>
    public IEnumerable<ArchiveFinding> LackingAfter(int move, IReadOnlyDictionary<int, Lsn> ends)
    {
        var next = history.Moves.FirstOrDefault(later => later > move);
        if (next == 0)
            return [];
        var children = history.ChildrenOf(next).ConvertAll(ChainsOf);
        var hasServed = history.Finished >= next
            || children.Exists(static child => child.Phases.Any(static mark => mark.IsFilled && mark.Phase != MovePhase.Ready));
        var isSealed = history.ParentsOf(next).Exists(parent => ChainsOf(parent).Seal is not null);
        return
            from child in children
            where IsReady(child.Shard, RestoreTarget.Latest) != true
            where hasServed || (isSealed && ends.GetValueOrDefault(child.Shard) > (child.Newest?.End ?? Lsn.None))
            select new ArchiveFinding(ArchiveFindingKind.Hole, ArchiveNames.Shard(child.Shard),
                $"its archived records end before its copy in move {next} is complete, "
                + "so only the state before that move can be restored, without any write to the new shards");
    }

    /// <summary>A shard that has left the archive has no chains.</summary>
    public ShardChains ChainsOf(int shard) => _chains.GetValueOrDefault(shard) ?? ChainBuilder.Build(shard, []);

    /// <summary>The meta shard first.</summary>
    public List<ShardChains> ShardsAfter(int move) => [.. history.After(move).Prepend(-1).Select(ChainsOf)];

    private bool? IsReady(int child, RestoreTarget target) => Contains(child, target, static chains => chains.Filled);

    private bool? IsSealed(int parent, RestoreTarget target) => Contains(parent, target, static chains => chains.Seal);

    /// <summary>Whether the shard's cut contains a mark. Null if the archive lacks the cut, or a wrong clock leaves that open.</summary>
    private bool? Contains(int shard, RestoreTarget target, Func<ShardChains, ArchivedPhase?> markOf)
    {
        var chains = target.BranchOf(ChainsOf(shard));
        var (mark, (plan, problem)) = (markOf(chains), RestorePlanner.PlanShard(chains, target, possible: null));
        if (plan is null)
            return problem!.Kind == RestoreObstacle.TooLate && mark?.Lsn <= chains.Newest!.End ? true : null;
        if (mark is not { } found)
            return false;
        if (plan.Cuts is not var (lower, upper))
            return found.Lsn <= plan.Through;
        return target.IfUncertain switch
        {
            IfUncertain.Later => IsIn(upper),
            IfUncertain.Refuse when IsIn(lower) != IsIn(upper) => null,
            _ => IsIn(lower),
        };

        bool IsIn(TimeBoundary cut) => found.Lsn <= cut.After || (found.Lsn <= cut.Through && found.Time <= cut.Stamp);
    }

    /// <summary>A record of a shard that is not chosen only names a moment. That is right if the shard took no writes then.</summary>
    private IEnumerable<RestoreProblem> RecordProblems(RestoreTarget target, List<ShardChains> chosen)
    {
        foreach (var (shard, lsn) in target.Records.Where(record => history.Has(record.Key)))
        {
            var (name, chains) = (ArchiveNames.Shard(shard), ChainsOf(shard));
            var isChosen = chosen.Exists(other => other.Shard == shard);
            var isCopy = history[shard].BornIn > 0 && IsReady(shard, target) == false;
            var hasWrites = !isCopy && lsn != chains.Filled?.Lsn && IsSealed(shard, target) != true;
            if (target.OnlyRecords && (isCopy || !isChosen))
                yield return new(RestoreObstacle.TooEarly, shard,
                    $"At record {lsn}, {name} had only a part of its keys, from a move: restore the shards that it was to replace.");
            else if (!isChosen && hasWrites)
                yield return new(RestoreObstacle.UncertainTime, shard,
                    $"{name} had its keys at record {lsn}, but by that record's timestamp other shards had them: "
                    + "use --time or --only-shard.");
        }
    }
}
