using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Archive.Verify;

/// <summary>
/// Plans a restore of the whole cluster from what the store shows now (docs/design/archive.md#the-check). It needs no key and no disk.
/// Invariant: nothing that an uploader remembers enters the result. It comes from a listing and from the planner that restores use.
/// One call of each method at a time.
/// </summary>
internal sealed class ArchiveAudit(IObjectStore store, ArchiveRoot root, RetryPolicy retries, SpoiledFiles spoiled)
{
    private ArchiveCatalog? _known;
    private bool _wasSound;

    /// <summary>
    /// Lists the archive, and reads the small objects that are new. What precedes the newest snapshots is read only by the first check and
    /// after a problem.
    /// </summary>
    /// <param name="now">µs since 1970.</param>
    public async Task<Restorability> CheckAsync(long now, CancellationToken cancellation)
    {
        var found = await JudgeAsync(now, newestOnly: _wasSound, cancellation).ConfigureAwait(false);
        if (found.Problem is not null && _wasSound)
            found = await JudgeAsync(now, newestOnly: false, cancellation).ConfigureAwait(false);
        _wasSound = found.Problem is null;
        return found;
    }

    /// <summary>
    /// Reads all small objects again, and streams the contents that the latest state of these shards needs through their hashes. Returns
    /// false if it has found damage, so that a restore would now read other objects.
    /// </summary>
    public async Task<bool> VerifyAsync(IReadOnlyList<int> shards, CancellationToken cancellation)
    {
        var catalog = (await PlanningAsync(known: null, newestOnly: false, cancellation).ConfigureAwait(false)).Catalog;
        Volatile.Write(ref _known, catalog);
        var check = new ObjectCheck(store, root, new ArchiveVerifyOptions { Retries = retries, Decode = false });
        var needed = shards.SelectMany(shard => catalog.Chains(shard).Newest?.Objects ?? []).DistinctBy(static value => value.Name);
        var isIntact = true;
        foreach (var value in needed.Where(value => value.SeparateFiles.Any() && ColdFileOf(catalog, value) is null))
        {
            // A missing object may have been merged meanwhile. The next listing decides that.
            var findings = await check.RunAsync(value, cancellation).ConfigureAwait(false);
            foreach (var finding in findings.Where(static finding => finding.Kind == ArchiveFindingKind.Changed))
            {
                spoiled.Add(catalog.Listed[finding.Name], finding.Text);
                isIntact = false;
            }
        }

        return isIntact;
    }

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

    private async Task<Restorability> JudgeAsync(long now, bool newestOnly, CancellationToken cancellation)
    {
        var before = Volatile.Read(ref _known);
        var planning = await PlanningAsync(before, newestOnly, cancellation).ConfigureAwait(false);
        var latest = await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false);
        var catalog = planning.Catalog;
        Interlocked.CompareExchange(ref _known, catalog, before); // A verification has read everything again meanwhile.
        foreach (var finding in catalog.Findings)
        {
            if (finding.Kind is ArchiveFindingKind.Changed or ArchiveFindingKind.Unreadable
                && catalog.Listed.TryGetValue(finding.Name, out var item) && ArchiveNames.KindOf(finding.Name) != ArchiveNameKind.Info)
                spoiled.Add(item, finding.Text);
        }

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
        };
    }

    private async Task<RestorePlanSession> PlanningAsync(ArchiveCatalog? known, bool newestOnly, CancellationToken cancellation)
    {
        var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, known, newestOnly, cancellation).ConfigureAwait(false);
        var planning = new RestorePlanSession(store, catalog, [], retries);
        foreach (var (name, reason) in spoiled.Review(catalog.Listed, root.Path))
            await planning.LearnAsync(new ArchiveException(name, reason), cancellation).ConfigureAwait(false);
        return planning;
    }
}
