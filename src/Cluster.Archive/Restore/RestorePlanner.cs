using System.Globalization;
using Cluster.Archive.Chain;

namespace Cluster.Archive.Restore;

/// <summary>
/// Decides whether a restore is possible and what it must read. A pure function of the chains.
/// Invariants:
/// P1 For each shard, a valid plan reads a snapshot or the first record, then every record up to the target.
/// P2 The latest start that reaches the target is used, because it needs the least reading.
/// P3 A shard reaches a time only if its chain has a record at or after that time, or ends in a rest that lasts until then. Otherwise it
///   is not known to be complete, and the time is out of range.
/// P4 A target time is true time (<see cref="ShardTimes"/>). If that leaves a choice of records, the plan reads all of them.
/// </summary>
internal static class RestorePlanner
{
    public static RestorePlan Plan(IReadOnlyList<ShardChains> shards, RestoreTarget target) => Plan(shards, target, periods: null);

    /// <param name="periods">Of the whole archive, if other shards have the keys at other times.</param>
    internal static RestorePlan Plan(IReadOnlyList<ShardChains> shards, RestoreTarget target, RestorePeriods? periods)
    {
        var problems = shards
            .Where(shard => target.IfUncertain == IfUncertain.Refuse && target.TimeOf(shard) is { } time && shard.IsBranchUncertainAt(time))
            .Select(UncertainBranch).ToList();
        if (problems.Count > 0)
            return new RestorePlan([], problems, [], periods?.Possible ?? Possible(shards));
        shards = [.. shards.Select(target.BranchOf)];
        var plans = new List<ShardRestorePlan>();
        var holes = new List<ArchiveHole>();
        var (possible, windows) = periods ?? RestorePeriods.Of(shards);
        foreach (var shard in shards)
        {
            holes.AddRange(shard.Holes);
            if (!target.OnlyRecords || target.Records.ContainsKey(shard.Shard))
                Take(PlanShard(shard, target, possible));
        }

        foreach (var (shard, _) in target.Records)
        {
            if (!shards.Any(item => item.Shard == shard))
                problems.Add(new(RestoreObstacle.NoStart, shard, $"{ArchiveNames.Shard(shard)} is not in the archive."));
        }

        return new RestorePlan(plans, problems, holes, possible) { Windows = windows };

        void Take((ShardRestorePlan? Plan, RestoreProblem? Problem) result)
        {
            if (result.Plan is { } plan && Forked(shards, plan) is { } fork)
                problems.Add(fork);
            else if (result.Plan is not null)
                plans.Add(result.Plan);
            if (result.Problem is not null)
                problems.Add(result.Problem);
        }
    }

    /// <summary>The outer bounds of the restorable period; null if a shard has no chain. Holes inside it are reported separately.</summary>
    public static RestoreRange? Possible(IReadOnlyList<ShardChains> shards)
    {
        if (shards.Count == 0)
            return null;
        var (from, born, through) = (long.MinValue, long.MaxValue, long.MaxValue);
        foreach (var shard in shards)
        {
            if (shard.Chains.Count == 0)
                return null;

            // A shard is known to be empty before its first record, so such a shard does not narrow the range.
            var oldest = shard.Branches.First(static branch => branch.Chains.Count > 0);
            var first = oldest.Chains.Min(oldest.Times.From);
            if (oldest.Chains.Any(static chain => chain.Start is null))
                born = Math.Min(born, first);
            else
                from = Math.Max(from, first);
            through = Math.Min(through, shard.CompleteThrough(shard.Newest!.End));
        }

        return new RestoreRange(from == long.MinValue ? born : from, through);
    }

    /// <summary>Formats a time as UTC with microseconds.</summary>
    public static string Moment(long microseconds) =>
        DateTime.UnixEpoch.AddTicks(microseconds * TimeSpan.TicksPerMicrosecond)
            .ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns a plan or a problem. It does not look for forks.</summary>
    internal static (ShardRestorePlan? Plan, RestoreProblem? Problem) PlanShard(
        ShardChains shard, RestoreTarget target, RestoreRange? possible) =>
        target.Records.TryGetValue(shard.Shard, out var lsn) ? PlanRecord(shard, lsn)
        : target.Time is { } time ? PlanTime(shard, target, time, possible)
        : PlanLatest(shard);

    private static (ShardRestorePlan? Plan, RestoreProblem? Problem) PlanLatest(ShardChains shard) => shard.Newest is { } newest
        ? (new ShardRestorePlan(shard.Shard, newest, newest.Steps, newest.End, null) { Idle = shard.Times.IdleAfter(newest.End) }, null)
        : (null, NoStart(shard));

    private static (ShardRestorePlan? Plan, RestoreProblem? Problem) PlanRecord(ShardChains shard, Lsn lsn)
    {
        var chain = Last(shard, chain => chain.StartMark.Lsn <= lsn && chain.End >= lsn);
        if (chain is not null)
            return (new ShardRestorePlan(shard.Shard, chain, Cut(chain, step => step.After < lsn), lsn, null), null);
        if (shard.Chains.Count == 0)
            return (null, NoStart(shard));
        var name = ArchiveNames.Shard(shard.Shard);
        var (from, through) = (shard.Chains.Min(static item => item.StartMark.Lsn), shard.Chains.Max(static item => item.End));
        var range = $"{name} can be restored to records {from} to {through}";
        if (lsn < from)
            return (null, new(RestoreObstacle.TooEarly, shard.Shard, $"Record {lsn} is before the archived range: {range}."));
        if (lsn > through)
            return (null, new(RestoreObstacle.TooLate, shard.Shard, $"Record {lsn} is after the archived range: {range}."));
        var hole = HoleAt(shard, lsn);
        return (null, new(RestoreObstacle.InHole, shard.Shard,
            $"Record {lsn} of {name} is in or after {Named(hole)}: restore up to {hole?.First - 1}, "
            + "or from the next snapshot on.", hole));
    }

    private static (ShardRestorePlan? Plan, RestoreProblem? Problem) PlanTime(
        ShardChains shard, RestoreTarget target, long time, RestoreRange? possible)
    {
        var (times, name) = (shard.Times, ArchiveNames.Shard(shard.Shard));
        if (shard.Newest is not { } newest)
            return time < possible?.From ? OutOfRange(RestoreObstacle.TooEarly, "before") : (null, NoStart(shard));
        var (lower, upper) = (times.CertainlyBy(time), times.PossiblyBy(target.TimeMax ?? time));

        if (target.Stamps is var (low, high) && lower == upper && lower == times.StampedBy(time))
            (lower, upper) = (times.StampedBy(low) ?? lower, times.StampedBy(high) ?? TimeBoundary.At(newest.End));

        // What looks like downtime around the moment may be a leap of a clock that has not been set right since.
        if (times.JumpsAfter(upper.After) && StillAhead(shard, target, upper.Through) is { } ahead)
            upper = TimeBoundary.At(ahead);

        if (target.IfUncertain == IfUncertain.Stamped && times.StampedBy(time) is { } stamped)
            lower = upper = stamped;
        else if ((target.TimeMax ?? time) < possible?.From)
            return OutOfRange(RestoreObstacle.TooEarly, "before");
        else if (time > shard.CompleteThrough(newest.End))
            return OutOfRange(RestoreObstacle.TooLate, "after");

        // Stamps can lead to before the cluster's first record.
        if (shard.Shard < 0 && target.IfUncertain == IfUncertain.Stamped && upper.Through.IsNone)
            return OutOfRange(RestoreObstacle.TooEarly, "before");

        var first = target.IfUncertain == IfUncertain.Later ? upper : lower;
        var last = target.IfUncertain == IfUncertain.Earlier ? lower : upper;
        var chain = Last(shard, item => item.StartMark.Lsn <= first.After
            && (item.End >= last.Through || (item.End == last.After && IsCompleteAt(item))));
        if (chain is not null)
        {
            var steps = Cut(chain, step => step.After < last.Through);
            Lsn? through = first == last && last.After == last.Through ? last.After : null;
            var plan = new ShardRestorePlan(shard.Shard, chain, steps, through, first.Stamp)
            {
                Cuts = (lower, upper),
                IfUncertain = target.IfUncertain,
                Idle = first.Stamp is null ? times.IdleBy(first.After, time) : 0,
            };
            return (plan, null);
        }

        if (Last(shard, item => item.StartMark.Lsn <= first.After) is not { } before)
            return OutOfRange(RestoreObstacle.TooEarly, "before");
        var hole = HoleAt(shard, before.End.Next);
        var text =
            $"{Moment(time)} is in or after {Named(hole)} of {name}: restore up to {Moment(times.CompleteThrough(before.End))}, "
            + "or from the next snapshot on.";
        return (null, new(RestoreObstacle.InHole, shard.Shard, text, hole));

        bool IsCompleteAt(ArchiveChain item) =>
            item.EndTime == time || (times.IdleAfter(item.End) > 0 && (target.TimeMax ?? time) <= times.CompleteThrough(item.End));

        (ShardRestorePlan?, RestoreProblem?) OutOfRange(RestoreObstacle obstacle, string side)
        {
            var range = possible is { IsEmpty: false } all
                ? $"all shards can be restored to {Moment(all.From)} through {Moment(all.Through)}"
                : "there is no point in time to which all shards can be restored";
            var advice = obstacle == RestoreObstacle.TooLate
                ? " An idle cluster is archived up to twenty seconds later. --latest restores everything that is archived."
                : "";
            if (times.Uncertain().Any())
                advice += " The cluster's clock was set back; if it was right before that, add --if-uncertain stamped.";
            return (null, new(obstacle, shard.Shard, $"{Moment(time)} is {side} the archived range of {name}: {range}.{advice}"));
        }
    }

    /// <summary>The end of the archive, if all its records after that one are stamped in the future.</summary>
    private static Lsn? StillAhead(ShardChains shard, RestoreTarget target, Lsn after)
    {
        var later = shard.Chains.SelectMany(static chain => chain.Steps).Where(step => step.Through > after).ToList();
        return later.Count > 0 && later.TrueForAll(step => target.IsAhead(step) && !shard.Times.IsDatedByUpload(step.Range.Last))
            ? shard.Newest!.End
            : null;
    }

    private static List<ChainStep> Cut(ArchiveChain chain, Func<ChainStep, bool> isNeeded)
    {
        var steps = new List<ChainStep>();
        foreach (var step in chain.Steps)
        {
            if (!isNeeded(step))
                break;
            steps.Add(step);
        }

        return steps;
    }

    /// <summary>The matching chain with the latest start (P2).</summary>
    private static ArchiveChain? Last(ShardChains shard, Func<ArchiveChain, bool> fits)
    {
        ArchiveChain? last = null;
        foreach (var chain in shard.Chains)
        {
            if (fits(chain) && (last is null || chain.StartMark.Lsn >= last.StartMark.Lsn))
                last = chain;
        }

        return last;
    }

    /// <summary>Ignores forks after the target.</summary>
    private static RestoreProblem? Forked(IReadOnlyList<ShardChains> shards, ShardRestorePlan plan)
    {
        var shard = shards.First(item => item.Shard == plan.Shard);
        var through = plan.Through ?? (plan.Steps.Count > 0 ? plan.Steps[^1].Through : plan.Start.StartMark.Lsn);
        foreach (var fork in shard.Forks)
        {
            if (fork.Lsn <= through && fork.Lsn > plan.Start.StartMark.Lsn)
                return new(RestoreObstacle.Forked, plan.Shard,
                    $"{fork.One.Name} and {fork.Other.Name} disagree about record {fork.Lsn} of {ArchiveNames.Shard(plan.Shard)}: "
                    + "move the wrong object out of the archive.");
        }

        return null;
    }

    /// <summary>The hole that contains or precedes the record.</summary>
    private static ArchiveHole? HoleAt(ShardChains shard, Lsn lsn)
    {
        ArchiveHole? last = null;
        foreach (var hole in shard.Holes)
        {
            if (hole.First <= lsn)
                last = hole;
        }

        return last;
    }

    private static string Named(ArchiveHole? hole) => hole switch
    {
        null => "a hole",
        { Gap: { } gap } => $"the gap {gap.Name} (records {hole.First} to {hole.Last}, {gap.Reason})",
        _ => $"a hole, records {hole.First} to {hole.Last}",
    };

    private static RestoreProblem UncertainBranch(ShardChains shard) => new(RestoreObstacle.UncertainTime, shard.Shard,
        $"A clock was wrong: {ArchiveNames.Shard(shard.Shard)} may have lost records before or after the target time. "
        + "Add --if-uncertain earlier for the branch with the lost records, or --if-uncertain later for the one that went on.");

    private static RestoreProblem NoStart(ShardChains shard) =>
        new(RestoreObstacle.NoStart, shard.Shard,
            $"Nothing of {ArchiveNames.Shard(shard.Shard)} can be restored: neither a snapshot nor the first record is in the archive."
            + (shard.Abandoned is null ? "" : " It has lost records: `cluster archive verify` names the last moment before that."));
}
