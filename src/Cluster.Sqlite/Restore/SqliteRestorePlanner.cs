using System.Globalization;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Restore;

/// <summary>Chooses the files of one restore: the last snapshot within the target, then the files that reach furthest.</summary>
internal sealed class SqliteRestorePlanner(
    IReplicaStore store, List<LtxFileInfo> files, SqliteRestoreOptions options, CancellationToken cancellation)
{
    private readonly Dictionary<LtxFileInfo, Task<DateTimeOffset>> _times = [];

    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>If the replica also has files of Litestream 0.3, the format with the later state wins.</summary>
    public async Task<SqliteRestorePlan> PlanAsync()
    {
        var chain = await ChainAsync().ConfigureAwait(false);
        var reached = chain.Count > 0 ? chain[^1].MaxTxId : TxId.Zero;
        await CheckGapAsync(reached, chain.LastOrDefault()).ConfigureAwait(false);
        var plan = chain.Count > 0 ? new SqliteRestorePlan(chain, [], await TimeOfAsync(chain[^1]).ConfigureAwait(false)) : null;
        if (plan is not null && reached == options.TxId)
            return plan;
        var legacy = await LegacyReplica.ListAsync(store, cancellation).ConfigureAwait(false);
        if (files.Count == 0 && legacy.Count == 0)
            throw new SqliteRestoreException(SqliteRestoreProblem.NoBackup, $"no snapshots available in {store.Address}");
        if (options.TxId is { } wanted)
            throw NotAvailable(files.Count == 0 ? "a replica of Litestream 0.3 has no TXIDs" : Nearest(wanted, reached));
        if (LegacyReplica.Choose(legacy, options.Timestamp) is [.., var last] chosen && (plan is null || IsLater(last, plan)))
        {
            if (options.IsExact)
                throw NotAvailable("the files of Litestream 0.3 do not tell when their changes were made");
            LegacyReplica.CheckIndexes(chosen);
            return new SqliteRestorePlan([], chosen, last.CreatedAt);
        }

        return plan ?? throw await TooEarlyAsync(legacy).ConfigureAwait(false);
    }

    public async Task<SqliteRestoreRange?> RangeAsync()
    {
        var legacy = await LegacyReplica.ListAsync(store, cancellation).ConfigureAwait(false);
        if (files.Count == 0 && legacy.Count == 0)
            return null;
        var last = await PlanAsync().ConfigureAwait(false);
        var (time, first) = await EarliestAsync(legacy).ConfigureAwait(false) ?? (last.Timestamp, last.TxId);
        return new(first, time, last.TxId, last.Timestamp);
    }

    private static SqliteRestoreException NotAvailable(string reason) =>
        new(SqliteRestoreProblem.NotAvailable, $"transaction not available: {reason}");

    /// <summary>
    /// A copy of a replica gives all files new times, in any order, and only an LTX file shows by how much.
    /// The legacy file must be ahead of the LTX file's stored time by more than that error.
    /// </summary>
    private bool IsLater(LegacyFile legacy, SqliteRestorePlan plan)
    {
        if (legacy.CreatedAt <= plan.Timestamp)
            return false;
        var storedAt = plan.Files[^1].CreatedAt;
        if (legacy.CreatedAt - storedAt > storedAt - plan.Timestamp)
            return true;
        options.Warning?.Invoke("the files of Litestream 0.3 in generations/ are ignored, because their times seem to come from a copy");
        return false;
    }

    private async Task<List<LtxFileInfo>> ChainAsync()
    {
        var chain = new List<LtxFileInfo>();
        var walk = new LtxChain(files.Where(file => file.Level != LtxFileInfo.SnapshotLevel));
        var snapshots = files.Where(file => file.Level == LtxFileInfo.SnapshotLevel && file.MinTxId == TxId.First).Reverse();
        var next = await FirstWithinTargetAsync(snapshots.Concat(Candidates(TxId.Zero))).ConfigureAwait(false);
        for (; next is not null; next = await FirstWithinTargetAsync(Candidates(next.MaxTxId)).ConfigureAwait(false))
            chain.Add(next);
        return chain;

        // Lazy, so that a chosen snapshot leaves the other files that start at TXID 1 for the next step.
        IEnumerable<LtxFileInfo> Candidates(TxId position)
        {
            foreach (var file in walk.TakeCandidates(position))
                yield return file;
        }
    }

    private async Task<LtxFileInfo?> FirstWithinTargetAsync(IEnumerable<LtxFileInfo> candidates)
    {
        foreach (var file in candidates)
        {
            if (options.Timestamp is { } time ? await TimeOfAsync(file).ConfigureAwait(false) < time : !(file.MaxTxId > options.TxId))
                return file;
        }

        return null;
    }

    /// <summary>A chain that ends at missing files must not pass for the requested state.</summary>
    private async Task CheckGapAsync(TxId reached, LtxFileInfo? last)
    {
        if (reached == options.TxId || files.Where(file => file.MaxTxId > reached).MinBy(file => file.MaxTxId) is not { } next)
            return;
        var bridged = files.Exists(file => file.Continues(reached));
        if (!bridged && await FirstWithinTargetAsync([next]).ConfigureAwait(false) is not null)
            throw SqliteRestoreException.Gap(store, reached);
        if (options.Timestamp is null || last is null || next.MaxTxId == reached.Next)
            return;
        var cause = $"TXID {reached.Next} has been {(bridged ? "compacted" : "lost")}";
        if (options.IsExact)
        {
            var (before, after) = (await TimeOfAsync(last).ConfigureAwait(false), await TimeOfAsync(next).ConfigureAwait(false));
            throw NotAvailable($"{cause}, so that time cannot be restored exactly; "
                + $"the nearest states are TXID {reached} of {Format(before)} and TXID {next.MaxTxId} of {Format(after)}");
        }

        options.Warning?.Invoke($"{cause}, so the restored state may lack changes from before the requested time");
    }

    private string Nearest(TxId wanted, TxId before)
    {
        var after = files.Where(file => file.Continues(before)).MinBy(file => file.MaxTxId)?.MaxTxId;
        return $"TXID {wanted} cannot be restored; " + (after is null ? $"the latest is {before}"
            : before.IsZero ? $"the earliest is {after}"
            : $"the nearest are {before} and {after}");
    }

    private async Task<SqliteRestoreException> TooEarlyAsync(List<LegacyFile> legacy) =>
        await EarliestAsync(legacy).ConfigureAwait(false) is var (time, _)
            ? NotAvailable($"the timestamp must be after {Format(time)}, the time of the replica's earliest state")
            : SqliteRestoreException.Gap(store, TxId.Zero);

    private async Task<(DateTimeOffset Time, TxId TxId)?> EarliestAsync(List<LegacyFile> legacy)
    {
        var starts = legacy.Where(file => file.IsSnapshot).Select(file => (Time: file.CreatedAt, TxId: TxId.Zero)).ToList();
        if (files.Where(file => file.MinTxId == TxId.First).MinBy(file => file.MaxTxId) is { } oldest)
            starts.Add((await TimeOfAsync(oldest).ConfigureAwait(false), oldest.MaxTxId));
        return starts.Count > 0 ? starts.MinBy(start => start.Time) : null;
    }

    /// <summary>Each look-up is a request, so the files that follow in the listing are looked up at the same time.</summary>
    private async Task<DateTimeOffset> TimeOfAsync(LtxFileInfo file)
    {
        if (!_times.ContainsKey(file))
        {
            var batch = files.Skip(files.IndexOf(file)).Take(options.Timestamp is null ? 1 : options.Parallelism);
            Task lookups = Task.WhenAll(batch.Where(next => !_times.ContainsKey(next))
                .Select(next => _times[next] = store.GetTimestampAsync(next, cancellation)));
            await lookups.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        try
        {
            return await _times[file].ConfigureAwait(false);
        }
        catch (Exception error) when (error is LtxException or AgeException)
        {
            // The plan may not need this file. If it does, applying the file reports the error.
            return file.CreatedAt;
        }
    }
}
