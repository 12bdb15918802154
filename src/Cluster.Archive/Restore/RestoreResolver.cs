using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// Reads records to answer what side objects cannot: the record at a time, the time of a record, and whether records of uncertain time
/// change any key.
/// </summary>
internal sealed class RestoreResolver(IObjectStore store, ArchiveRoot root, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    /// <summary>Adds each shard's last record and timestamp to the plan, or the problems caused by an uncertain time.</summary>
    public async Task<RestorePlan> ResolveAsync(RestorePlan plan, CancellationToken cancellation = default)
    {
        var shards = new List<ShardRestorePlan>(plan.Shards.Count);
        var problems = plan.Problems.ToList();
        var approximations = new List<ArchiveFinding>();
        foreach (var shard in plan.Shards)
        {
            var (lower, upper) = await BoundsAsync(shard, cancellation).ConfigureAwait(false);
            var isLater = shard.IfUncertain == IfUncertain.Later;
            if (lower < upper && shard.IfUncertain != IfUncertain.Refuse)
            {
                var text =
                    $"records {lower.Next} to {upper} may be before or after the target time, and are {(isLater ? "in" : "ex")}cluded";
                approximations.Add(new(ArchiveFindingKind.UncertainTime, ArchiveNames.Shard(shard.Shard), text));
            }
            else if (await ChangesKeysAsync(shard, lower, upper, cancellation).ConfigureAwait(false))
            {
                problems.Add(Uncertain(shard.Shard, lower, upper));
            }

            var last = isLater ? upper : lower;
            shards.Add(shard with { Through = last, ThroughTime = await StampAsync(shard, last, cancellation).ConfigureAwait(false) });
        }

        return plan with { Shards = shards, Problems = problems, Approximations = approximations };
    }

    /// <summary>The timestamp of a record, µs; null if no chain has it.</summary>
    public async Task<long?> TimeOfAsync(ShardChains shard, Lsn lsn, CancellationToken cancellation = default)
    {
        var plan = RestorePlanner.Plan([shard], RestoreTarget.OnlyRecord(shard.Shard, lsn));
        return plan.IsPossible ? await StampAsync(plan.Shards[0], lsn, cancellation).ConfigureAwait(false) : null;
    }

    internal async Task<(long Lower, long Upper)?> FrozenAsync(ShardChains meta, long time, CancellationToken cancellation) =>
        FrozenStamps.At(await StampsAsync(meta, cancellation).ConfigureAwait(false), time);

    /// <summary>
    /// Reads the meta shard's objects that may jump before its first clock record, for <see cref="FrozenStamps"/>. Steady ranges are left
    /// out: their jumps are idle time, and their time records come on request, so two close ones prove nothing.
    /// </summary>
    internal async Task<List<(long Stamp, bool IsTime)>> StampsAsync(ShardChains meta, CancellationToken cancellation)
    {
        var records = new List<(long Stamp, bool IsTime)>();
        var last = Lsn.None;
        var steps = meta.Chains.SelectMany(static chain => chain.Steps).ToList();
        var end = steps.SelectMany(static step => step.Range.ExpiryOffsets).Min(static change => (Lsn?)(change.Lsn - 1));
        foreach (var step in steps.Where(step => !step.Range.IsSteady && (step.Range.Jumps is not [] || HasJumpAtEdge(step))))
        {
            try
            {
                await ReadAsync(step, last, end ?? step.Through, Visit, cancellation).ConfigureAwait(false);
            }
            catch (AgeException error) when (error.Problem == AgeProblem.NoMatch)
            {
                // Encrypted to other recipients. If the restore needs it too, it fails there.
                last = Lsn.Max(last, step.Through);
            }
        }

        return records;

        bool HasJumpAtEdge(ChainStep step) => meta.Times.JumpsAfter(step.After) || meta.Times.JumpsAfter(step.Through);

        void Visit(in RecordView record)
        {
            if (record.Lsn > last)
                records.Add((record.Timestamp, record.Kind == RecordKind.Time));
            last = Lsn.Max(last, record.Lsn);
        }
    }

    /// <summary>Without reading records, every one of uncertain time counts as a write.</summary>
    internal static RestorePlan Unread(RestorePlan plan)
    {
        var problems = plan.Problems.ToList();
        foreach (var shard in plan.Shards)
        {
            if (shard is { IfUncertain: IfUncertain.Refuse, Cuts: var (lower, upper) } && lower != upper && lower.After < upper.Through)
                problems.Add(Uncertain(shard.Shard, lower.After, upper.Through));
        }

        return plan with { Problems = problems };
    }

    private static RestoreProblem Uncertain(int shard, Lsn lower, Lsn upper) => new(
        RestoreObstacle.UncertainTime,
        shard,
        $"A clock was wrong: records {lower.Next} to {upper} of {ArchiveNames.Shard(shard)} may be before or after the target time. "
        + "Add --if-uncertain earlier to exclude them, --if-uncertain later to include them, "
        + "or --if-uncertain stamped to trust their timestamps.");

    private async Task<(Lsn Lower, Lsn Upper)> BoundsAsync(ShardRestorePlan shard, CancellationToken cancellation)
    {
        if (shard.Cuts is not var (certain, possible))
            return (shard.Through ?? shard.Start.End, shard.Through ?? shard.Start.End);
        var lower = await LastAsync(shard, certain, cancellation).ConfigureAwait(false);
        return (lower, certain == possible ? lower : Lsn.Max(lower, await LastAsync(shard, possible, cancellation).ConfigureAwait(false)));
    }

    private async Task<Lsn> LastAsync(ShardRestorePlan shard, TimeBoundary cut, CancellationToken cancellation)
    {
        var last = cut.After;
        await ReadAsync(shard, cut.After, cut.Through, Visit, cancellation).ConfigureAwait(false);
        return last;

        void Visit(in RecordView record) => last = record.Timestamp <= cut.Stamp ? Lsn.Max(last, record.Lsn) : last;
    }

    private async Task<bool> ChangesKeysAsync(ShardRestorePlan shard, Lsn after, Lsn through, CancellationToken cancellation)
    {
        var changes = false;
        foreach (var step in shard.Steps.TakeWhile(_ => !changes))
            await ReadAsync(step, after, through, Visit, cancellation).ConfigureAwait(false);
        return changes;

        void Visit(in RecordView record) => changes |= record.Kind is RecordKind.Keys or RecordKind.FlushKeys;
    }

    private async Task<long> StampAsync(ShardRestorePlan shard, Lsn lsn, CancellationToken cancellation)
    {
        if (shard.Steps.FirstOrDefault(step => step.Range.Last == lsn) is { } ending)
            return ending.Range.LastTime;
        var stamp = shard.Start.Start is null ? 0 : shard.Start.StartTime;
        await ReadAsync(shard, lsn - 1, lsn, (in RecordView record) => stamp = record.Timestamp, cancellation).ConfigureAwait(false);
        return stamp;
    }

    private async Task ReadAsync(ShardRestorePlan shard, Lsn after, Lsn through, ArchivedRecordVisitor visit, CancellationToken token)
    {
        foreach (var step in shard.Steps)
            await ReadAsync(step, after, through, visit, token).ConfigureAwait(false);
    }

    /// <summary>A retried transfer visits records again.</summary>
    private Task ReadAsync(ChainStep step, Lsn after, Lsn through, ArchivedRecordVisitor visit, CancellationToken cancellation)
    {
        (after, through) = (Lsn.Max(after, step.After), Lsn.Min(through, step.Through));
        return after < through
            ? RangeReader.ReadAsync(store, root, step.Object, step.Range, identities, retries, () => Visit, cancellation)
            : Task.CompletedTask;

        void Visit(in RecordView record)
        {
            if (record.Lsn > after && record.Lsn <= through)
                visit(record);
        }
    }
}
