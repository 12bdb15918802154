using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Restore;

/// <summary>Walks through a replica's history, always with the file that reaches furthest.</summary>
internal sealed class LtxChain(IEnumerable<LtxFileInfo> files)
{
    private readonly Queue<LtxFileInfo> _unseen = new(files.OrderBy(file => file.MinTxId));

    /// <summary>The fewest files that lead from a position to the end, or to the first gap.</summary>
    public static List<LtxFileInfo> From(TxId position, IEnumerable<LtxFileInfo> files)
    {
        var walk = new LtxChain(files);
        var chain = new List<LtxFileInfo>();
        for (; walk.TakeCandidates(position).FirstOrDefault() is { } best; position = best.MaxTxId)
            chain.Add(best);
        return chain;
    }

    /// <summary>The files that lead from a position to the replica's latest TXID. It avoids snapshots unless it starts at zero.</summary>
    public static async Task<List<LtxFileInfo>> ToLatestAsync(IReplicaStore store, TxId position, CancellationToken cancellation)
    {
        var files = await ListAsync(store, cancellation).ConfigureAwait(false);
        var latest = files.Select(file => file.MaxTxId).DefaultIfEmpty().Max();
        if (latest < position)
        {
            throw new SqliteRestoreException(SqliteRestoreProblem.NotAvailable,
                $"the copy is at TXID {position}, but {store.Address} ends at {latest}; delete the copy to restore it again");
        }

        var chain = From(position, files.Where(file => file.MinTxId != TxId.First));
        if (End() < latest)
            chain = From(position, files);
        return End() == latest ? chain : throw SqliteRestoreException.Gap(store, End());

        TxId End() => chain.Count > 0 ? chain[^1].MaxTxId : position;
    }

    /// <summary>
    /// Lists all levels. Of two files that are written during a listing, it may show only the later one.
    /// A second listing fills such a gap. Files that start after the first listing's end are left out, as they may hide another.
    /// </summary>
    public static async Task<List<LtxFileInfo>> ListAsync(IReplicaStore store, CancellationToken cancellation)
    {
        var files = await store.ListAllAsync(cancellation).ConfigureAwait(false);
        var latest = files.MaxBy(file => file.MaxTxId)?.MaxTxId;
        return From(TxId.Zero, files).LastOrDefault()?.MaxTxId == latest
            ? files
            : (await store.ListAllAsync(cancellation).ConfigureAwait(false)).FindAll(file => file.MinTxId <= latest);
    }

    /// <summary>The files that continue a position and that no earlier call has returned, best first.</summary>
    public IEnumerable<LtxFileInfo> TakeCandidates(TxId position)
    {
        var candidates = new List<LtxFileInfo>();
        while (_unseen.TryPeek(out var next) && next.MinTxId <= position.Next)
            candidates.Add(_unseen.Dequeue());
        return candidates.Where(file => file.MaxTxId > position)
            .OrderByDescending(file => file.MaxTxId).ThenBy(file => file.MinTxId).ThenByDescending(file => file.Level);
    }
}
