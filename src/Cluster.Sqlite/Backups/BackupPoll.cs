namespace Cluster.Sqlite.Backups;

/// <summary>Finds a replica's latest state for a backup that follows it, mostly by one listing of level 0. One caller at a time.</summary>
internal sealed class BackupPoll(IReplicaStore store)
{
    /// <summary>After this many polls and new files, all levels are listed. Merged files then take the place of the small ones.</summary>
    private const int StepsMax = 64;

    /// <summary>The level-0 file that ends the last plan. While it is listed unchanged, the files after it continue that history.</summary>
    private LtxFileInfo? _anchor;
    private int _steps;

    /// <summary>Null if that state is still the latest.</summary>
    public async Task<SqliteRestorePlan?> NextAsync(BackupPages state, CancellationToken cancellation)
    {
        var at = state.Plan.TxId;
        var syncs = await store.ListFromAsync(0, at, cancellation).ConfigureAwait(false);
        var news = LtxChain.From(at, syncs);
        if (_anchor?.MaxTxId == at && syncs.Count == news.Count + 1 && syncs[0] == _anchor && (_steps += syncs.Count) <= StepsMax)
        {
            if (news is not [.., var last]) return null;
            _anchor = last;
            return new([.. state.Files, .. news], [], await store.GetTimestampAsync(last, cancellation).ConfigureAwait(false));
        }

        var plan = await SqliteRestore.PlanAsync(store, null, cancellation).ConfigureAwait(false);
        (_anchor, _steps) = (plan.Files.Concat(syncs).FirstOrDefault(file => file.Level == 0 && file.MaxTxId == plan.TxId), 0);
        return plan.Files.SequenceEqual(state.Plan.Files) ? null : plan;
    }

    /// <summary>The last plan has not become the backup's state.</summary>
    public void Forget() => _anchor = null;
}
