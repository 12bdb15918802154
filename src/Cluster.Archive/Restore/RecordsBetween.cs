using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// Reads the records of the data shards that lead from one restorable moment to a later one, in constant memory.
/// Invariant: it visits every change of a key between the two, once and in order, or it throws. The copy of a move is no change.
/// </summary>
internal sealed class RecordsBetween(
    IObjectStore store, RestorePlanSession planning, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    /// <param name="shards">The data shards to read, ascending, so that parents come before their children.</param>
    /// <exception cref="RestoreRefusedException">The archive lacks some of the records.</exception>
    public async Task ReadAsync(
        RestorePlan from, RestorePlan to, IEnumerable<int> shards, ArchivedRecordVisitor visit, CancellationToken cancellation)
    {
        foreach (var shard in shards.Where(shard => ServedBetween(shard, from, to)).ToList())
        {
            var chains = planning.Catalog.Chains(shard);
            var first = from.Shards.FirstOrDefault(plan => plan.Shard == shard);
            var last = to.Shards.FirstOrDefault(plan => plan.Shard == shard);
            var after = first?.Through ?? chains.Filled?.Lsn;
            var through = last?.Through ?? chains.Seal?.Lsn;
            if (after is null || through is null || (first is not null && first.Start.Branch != chains.Branch))
                throw Refusal($"the history of {ArchiveNames.Shard(shard)} has a break since then, as after a repair");
            await ReadAsync(shard, after.Value, through.Value, visit, cancellation).ConfigureAwait(false);
        }
    }

    private static RestoreRefusedException Refusal(string cause) =>
        new([], [], $"The archive cannot show what was written after the mistake: {cause}. `cluster archive restore --into` still works.");

    private bool ServedBetween(int shard, RestorePlan from, RestorePlan to)
    {
        if (planning.Catalog.History is not { } history)
            return true;
        var life = history[shard];
        return !life.IsCancelled && life.BornIn <= to.Move && (life.LeftIn == 0 || life.LeftIn > from.Move);
    }

    private async Task ReadAsync(int shard, Lsn last, Lsn through, ArchivedRecordVisitor visit, CancellationToken cancellation)
    {
        while (last < through)
        {
            try
            {
                var steps = planning.Catalog.Chains(shard).Chains.SelectMany(static chain => chain.Steps);
                foreach (var step in steps.Where(step => step.After <= last && last < step.Through && last < through))
                    await RangeReader.ReadAsync(
                        store, planning.Catalog.Root, step.Object, step.Range, identities, retries, () => Visit, cancellation)
                        .ConfigureAwait(false);
                if (last < through)
                    throw Refusal($"record {last.Next} of {ArchiveNames.Shard(shard)} is missing");
            }
            catch (ArchiveException error) when (error.IsMissing)
            {
                // A running cluster merges and deletes objects. The reading goes on where it was, with a new listing.
                if (!await planning.LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }

        void Visit(in RecordView record)
        {
            if (record.Lsn != last.Next || record.Lsn > through)
                return;
            visit(record);
            last = record.Lsn;
        }
    }
}
