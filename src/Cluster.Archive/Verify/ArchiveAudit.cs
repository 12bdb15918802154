using Cluster.Archive.Chain;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>
/// Plans a restore of the whole cluster from what the store shows now (docs/design/archive.md#the-check). It needs no key and no disk.
/// Invariant: nothing that an uploader remembers enters the result. It comes from a listing and from the planner that restores use.
/// One call of each method at a time.
/// </summary>
internal sealed class ArchiveAudit(IObjectStore store, ArchiveRoot root, RetryPolicy retries, CheckHistory history)
{
    private readonly SpoiledFiles _spoiled = history.Spoiled;
    private ArchiveCatalog? _known;
    private long _hashedBytes;
    private bool _wasSound;

    /// <summary>The contents that it has downloaded. Any thread.</summary>
    public long HashedBytes => Volatile.Read(ref _hashedBytes);

    /// <summary>
    /// Lists the archive, and reads the small objects that are new. What precedes the newest snapshots is read only by the first check and
    /// after a problem. It reads a content only if that is reported as damaged.
    /// </summary>
    /// <param name="now">µs since 1970.</param>
    public async Task<Restorability> CheckAsync(long now, CancellationToken cancellation)
    {
        var found = await JudgeAsync(now, newestOnly: _wasSound, cancellation).ConfigureAwait(false);
        var hasExamined = await ExamineSuspectsAsync(cancellation).ConfigureAwait(false);
        if (hasExamined || (_wasSound && !IsSound(found)))
            found = await JudgeAsync(now, newestOnly: false, cancellation).ConfigureAwait(false);
        _wasSound = IsSound(found);
        return found;
    }

    /// <summary>Reads only the leases, to learn what the other nodes have checked. A check reports those that are unreadable.</summary>
    public async Task LearnAsync(CancellationToken cancellation)
    {
        await foreach (var item in store.ListAsync(root.Path + "leases/", cancellation).ConfigureAwait(false))
        {
            var name = item.Name[root.Path.Length..];
            if (ArchiveNames.KindOf(name) != ArchiveNameKind.Lease || item.IsCold)
                continue;
            var read = await ArchiveCatalog.ReadOneAsync(store, root, name, retries, cancellation).ConfigureAwait(false);
            history.Learn((read as ArchiveLeaseDocument)?.Checks);
        }
    }

    /// <summary>
    /// Reads all small objects again, and streams the contents that the latest state of these shards needs through their hashes. Returns
    /// false if it has found damage, so that a restore would now read other objects.
    /// </summary>
    public async Task<bool> VerifyAsync(IReadOnlyList<int> shards, CancellationToken cancellation)
    {
        var catalog = await RereadAsync(cancellation).ConfigureAwait(false);
        var needed = shards.SelectMany(shard => catalog.Chains(shard).Newest?.Objects ?? []).DistinctBy(static value => value.Name);
        return await HashAsync(catalog, needed, cancellation).ConfigureAwait(false);
    }

    private static bool IsSound(Restorability found) => found is { Problem: null, DamagedTails: 0 };

    private static string? ColdFileOf(ArchiveCatalog catalog, ArchiveObject value) =>
        value.SeparateFiles.FirstOrDefault(file => catalog.Listed.GetValueOrDefault(file.Name)?.IsCold == true)?.Name;

    /// <summary>Every restore reads all small objects.</summary>
    private static string? ColdSmallOf(ArchiveCatalog catalog) => catalog.Listed.FirstOrDefault(static item =>
        item.Value.IsCold && ArchiveNames.KindOf(item.Key) is not (ArchiveNameKind.Data or ArchiveNameKind.Unknown)).Key;

    private static string? ProblemOf(RestorePlan plan, ArchiveCatalog catalog)
    {
        var damage = catalog.Findings.FirstOrDefault(static finding => !finding.IsNotice);
        var problem = plan.Problems is [var first, ..] ? first.Text.TrimEnd('.')
            : plan.Lacking is [var lacking, ..] ? $"{lacking.Name}: {lacking.Text}"
            : catalog.Info is null ? RestoreShortfall.UnknownShards
            : null;
        return problem is null || damage is null || problem.Contains(damage.Name, StringComparison.Ordinal)
            ? problem
            : $"{problem} ({damage.Name}: {damage.Text})";
    }

    private static bool IsSpoiled(ArchiveCatalog catalog, ShardChains chains, IEnumerable<ArchiveObject> snapshots) =>
        chains.Newest?.Objects.Any(value => ColdFileOf(catalog, value) is not null) == true
        || (snapshots.Where(value => value.Ranges[0].Branch == chains.Branch)
            .MaxBy(static value => (value.Ranges[0].Last, value.CreatedAt)) is { } newest && !catalog.IsUsable(newest));

    /// <summary>Returns false if there was nothing to read.</summary>
    private async Task<bool> ExamineSuspectsAsync(CancellationToken cancellation)
    {
        if (_spoiled.Suspects(Volatile.Read(ref _known)!.Listed).Count == 0)
            return false;
        var catalog = await RereadAsync(cancellation).ConfigureAwait(false);
        var suspects = _spoiled.Suspects(catalog.Listed).Where(catalog.Listed.ContainsKey).ToHashSet();
        var files = catalog.Objects.SelectMany(static value => value.SeparateFiles, static (value, file) => value with { Files = [file] });
        var suspected = files.Where(value => suspects.Contains(value.Files[0].Name)).DistinctBy(static value => value.Files[0].Name);
        await HashAsync(catalog, suspected, cancellation).ConfigureAwait(false);
        foreach (var name in suspects)
            _spoiled.Examined(name, catalog.Listed[name]);
        return true;
    }

    /// <summary>Reads all small objects, also those that are known.</summary>
    private async Task<ArchiveCatalog> RereadAsync(CancellationToken cancellation)
    {
        var catalog = (await PlanningAsync(known: null, newestOnly: false, cancellation).ConfigureAwait(false)).Catalog;
        Volatile.Write(ref _known, catalog);
        NoteDamage(catalog);
        return catalog;
    }

    private async Task<bool> HashAsync(ArchiveCatalog catalog, IEnumerable<ArchiveObject> objects, CancellationToken cancellation)
    {
        var check = new ObjectCheck(store, root, new ArchiveVerifyOptions { Retries = retries, Decode = false });
        var isIntact = true;
        foreach (var value in objects.Where(value => value.SeparateFiles.Any() && ColdFileOf(catalog, value) is null))
        {
            // A missing object may have been merged meanwhile. The next listing decides that.
            var before = check.Bytes;
            var findings = await check.RunAsync(value, cancellation).ConfigureAwait(false);
            Interlocked.Add(ref _hashedBytes, check.Bytes - before);
            foreach (var finding in findings.Where(static finding => finding.Kind == ArchiveFindingKind.Changed))
            {
                _spoiled.Add(finding.Name, catalog.Listed[finding.Name], finding.Text);
                isIntact = false;
            }
        }

        return isIntact;
    }

    private void NoteDamage(ArchiveCatalog catalog)
    {
        foreach (var finding in catalog.Findings)
        {
            if (finding.Kind is ArchiveFindingKind.Changed or ArchiveFindingKind.Unreadable
                && catalog.Listed.TryGetValue(finding.Name, out var item) && ArchiveNames.KindOf(finding.Name) != ArchiveNameKind.Info)
                _spoiled.Add(finding.Name, item, finding.Text);
        }
    }

    private async Task<Restorability> JudgeAsync(long now, bool newestOnly, CancellationToken cancellation)
    {
        var before = Volatile.Read(ref _known);
        var planning = await PlanningAsync(before, newestOnly, cancellation).ConfigureAwait(false);
        var latest = await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false);
        var catalog = planning.Catalog;
        Interlocked.CompareExchange(ref _known, catalog, before); // A verification has read everything again meanwhile.
        NoteDamage(catalog);
        foreach (var lease in catalog.Leases)
            history.Learn(lease.Checks);

        long? through = latest.Windows is [.., var window] ? window.Through : null;
        var named = through is { } moment
            ? await planning.PlanAsync(RestoreRequest.AtTime(moment), exact: false, cancellation).ConfigureAwait(false)
            : latest;
        var cold = ColdSmallOf(catalog) ?? latest.Objects.Concat(named.Objects).Select(value => ColdFileOf(catalog, value)).Max();
        if (cold is not null || named.Problems.Any(static problem => problem.Kind != RestoreObstacle.UncertainTime))
            through = null;

        var shards = catalog.RequiredShards.Select(catalog.Chains).ToList();
        var snapshots = catalog.Objects.Where(static value => value.Kind == ArchiveObjectKind.Snapshot).ToList();
        var snapshotsOf = snapshots.ToLookup(static value => value.Ranges[0].Shard);
        return new Restorability(now, through, ProblemOf(latest, catalog) ?? (cold is null ? null : $"{cold} is in cold storage"))
        {
            Ends = shards.ToDictionary(static chains => (chains.Shard, chains.Branch), static chains => chains.Newest?.End ?? Lsn.None),
            Spoiled = shards.Where(chains => IsSpoiled(catalog, chains, snapshotsOf[chains.Shard])).Select(static chains => chains.Shard)
                .ToHashSet(),
            Renewals = catalog.Leases.ToDictionary(static lease => lease.Node, static lease => lease.RenewedAt),
            NewestSnapshot = snapshots.Max(static value => (long?)value.CreatedAt) ?? 0,
            DamagedTails = DamagedTails.In(catalog).Count,
            Superseded = DamagedTails.Superseded(catalog, through),
            LatestBytes =
                shards.ToDictionary(static chains => chains.Shard, static chains => ArchiveObject.BytesOf(chains.Newest?.Objects ?? [])),
            StoredBytes = catalog.Listed.Values.Sum(static item => item.Bytes),
        };
    }

    private async Task<RestorePlanSession> PlanningAsync(ArchiveCatalog? known, bool newestOnly, CancellationToken cancellation)
    {
        var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, known, newestOnly, cancellation).ConfigureAwait(false);
        var planning = new RestorePlanSession(store, catalog, [], retries);
        foreach (var (name, reason) in _spoiled.Review(catalog.Listed))
            await planning.LearnAsync(new ArchiveException(name, reason), cancellation).ConfigureAwait(false);
        return planning;
    }
}
