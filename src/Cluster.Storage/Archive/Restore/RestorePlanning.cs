using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// Plans for one archive, with everything that was found out about it: an object that turns out to be damaged, now or while it is restored from, is not part of any later plan. Any thread.
/// </summary>
public sealed class RestorePlanning(IObjectStore store, ArchiveCatalog catalog, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    private const int ListingsMax = 4;

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _refreshing = new(1);
    private ArchiveCatalog _catalog = catalog;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ArchiveFinding> _reported = new(StringComparer.Ordinal);
    private readonly RestoreResolver _resolver = new(store, catalog.Root, identities, retries);

    public ArchiveCatalog Catalog => _catalog;

    /// <summary>Damage that was met.</summary>
    public IReadOnlyList<ArchiveFinding> Damage
    {
        get
        {
            lock (_gate)
                return [.. _reported.Values];
        }
    }

    /// <summary>With the last record of each shard and its moment. Reads the objects in which they lie.</summary>
    public Task<RestorePlan> PlanAsync(RestoreRequest request, CancellationToken cancellation = default) => PlanAsync(request, exact: true, cancellation);

    /// <summary>
    /// The same, but a moment that has just passed is waited for: a running cluster archives it within some ten seconds. No longer than <paramref name="patience"/> after the moment, by this machine's clock.
    /// </summary>
    /// <param name="request">What is asked for.</param>
    /// <param name="patience">At most.</param>
    /// <param name="waiting">Told once, if it waits.</param>
    /// <param name="cancellation">Nothing is changed.</param>
    public async Task<RestorePlan> PlanSoonAsync(RestoreRequest request, TimeSpan patience, Action<string>? waiting, CancellationToken cancellation)
    {
        var told = false;
        while (true)
        {
            var plan = await PlanAsync(request, cancellation).ConfigureAwait(false);
            if (plan.IsPossible || request.Time is not { } time || !plan.Problems.All(static problem => problem.Kind == RestoreObstacle.TooLate))
                return plan;
            var age = retries.Time.GetUtcNow() - DateTimeOffset.UnixEpoch.AddMicroseconds(time);
            if (age < TimeSpan.Zero || age >= patience)
                return plan;
            if (!told)
                waiting?.Invoke($"{RestorePlanner.Moment(time)} is not archived by all shards yet; a running cluster does that within some ten seconds: waiting for up to {Math.Ceiling((patience - age).TotalSeconds)} s");
            told = true;
            await Task.Delay(LookInterval, retries.Time, cancellation).ConfigureAwait(false);
            await RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="request">What is asked for.</param>
    /// <param name="exact">False: what the small objects do not tell is left out.</param>
    /// <param name="cancellation">Nothing is changed.</param>
    public async Task<RestorePlan> PlanAsync(RestoreRequest request, bool exact, CancellationToken cancellation)
    {
        if (!request.IsLatest)
            return await PlanOnceAsync(request, exact, cancellation).ConfigureAwait(false);

        // An archive that is in use grows and merges while it is listed, so what seems to be lacking may only be newer than the listing. What was known before a listing has to be in it.
        Dictionary<int, Lsn> ends;
        lock (_gate)
            ends = _catalog.KnownEnds();
        for (var listing = 1; ; listing++)
        {
            var plan = await PlanOnceAsync(request, exact, cancellation).ConfigureAwait(false);
            if (!plan.IsPossible)
                return plan;
            List<ArchiveFinding> lacking;
            lock (_gate)
                lacking = RestoreShortfall.Find(plan, ends, _catalog.Findings);
            if (lacking.Count == 0 || listing == ListingsMax)
                return plan with { Lacking = [.. plan.Lacking, .. lacking] };
            await RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether stamps around that moment are wrong although no side object shows it (<see cref="FrozenStamps"/>).</summary>
    public async Task<bool> HasFrozenStampsAsync(long time, CancellationToken cancellation) =>
        FrozenStamps.At(await MetaStampsAsync(cancellation).ConfigureAwait(false), time) is not null;

    internal async Task<List<(long Stamp, bool IsTime)>> MetaStampsAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await _resolver.StampsAsync(Shards()[0], cancellation).ConfigureAwait(false);
            }
            catch (ArchiveException error)
            {
                if (!await LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }

    private async Task RefreshAsync(CancellationToken cancellation)
    {
        await _refreshing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            Take(await ArchiveCatalog.ReadAsync(store, _catalog.Root, retries, _catalog, cancellation).ConfigureAwait(false));
        }
        finally
        {
            _refreshing.Release();
        }
    }

    private async Task<RestorePlan> PlanOnceAsync(RestoreRequest request, bool exact, CancellationToken cancellation)
    {
        while (true)
        {
            var shards = Shards();
            try
            {
                var target = await TargetAsync(request, shards, cancellation).ConfigureAwait(false);
                target = target with { IfUncertain = request.IfUncertain, IsAhead = IsAhead };
                var plan = RestorePlanner.Plan(shards, target);
                if (exact && plan.IsPossible && request.Time is { } time
                    && await _resolver.FrozenAsync(shards[0], time, cancellation).ConfigureAwait(false) is { } stamps)
                    plan = RestorePlanner.Plan(shards, target with { Stamps = stamps });

                // Otherwise the leases name the shards, and the restored meta shard confirms their number.
                var unknown = new ArchiveFinding(ArchiveFindingKind.Unconfirmed, _catalog.Root.Path, RestoreShortfall.UnknownShards);
                if (_catalog.Info is null && (_catalog.Heads.Count == 0 || request.OnlyShard))
                    plan = plan with { Lacking = [unknown] };
                if (!plan.IsPossible)
                    return plan;
                return exact ? await _resolver.ResolveAsync(plan, cancellation).ConfigureAwait(false) : RestoreResolver.Unread(plan);
            }
            catch (ArchiveException error)
            {
                // Without that object there is another way, or none.
                if (!await LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }

    /// <summary>For one shard whose last record is known; throws <see cref="RestoreRefusedException"/> if nothing leads there.</summary>
    public ShardRestorePlan PlanShard(int shard, Lsn through)
    {
        ShardChains chains;
        lock (_gate)
            chains = _catalog.Chains(shard);
        var plan = RestorePlanner.Plan([chains], RestoreTarget.OnlyRecord(shard, through));
        return plan.IsPossible ? plan.Shards[0] : throw new RestoreRefusedException(plan.Problems, Damage);
    }

    /// <summary>All that is archived of a shard of which some records are there already: goes on with them if that leads as far as anything. Null if nothing can be restored.</summary>
    public ShardRestorePlan? PlanOn(int shard, Lsn last)
    {
        ShardChains chains;
        lock (_gate)
            chains = _catalog.Chains(shard);
        if (chains.Newest is not { } newest)
            return null;
        var chain = chains.Chains.LastOrDefault(chain => !last.IsNone && chain.StartMark.Lsn <= last && chain.End >= newest.End) ?? newest;
        return new ShardRestorePlan(shard, chain, chain.Steps, chain.End, null) { ThroughTime = chains.Times.CompleteThrough(chain.End) };
    }

    /// <summary>
    /// Notes what an error tells of an object; the next plan does without it. An archive that is in use merges its objects: what is missing is looked for in a new listing first.
    /// False if trying again would not help.
    /// </summary>
    public async Task<bool> LearnAsync(ArchiveException error, CancellationToken cancellation)
    {
        if (error.IsMissing)
        {
            await _refreshing.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                if (Find(error.Name) is not null)
                    Take(await ArchiveCatalog.ReadAsync(store, _catalog.Root, retries, _catalog, cancellation).ConfigureAwait(false));
                if (Find(error.Name) is null)
                    return true;
            }
            finally
            {
                _refreshing.Release();
            }
        }

        lock (_gate)
        {
            if (Find(error.Name) is not { } value)
                return false;

            // Another shard may have met it first, with a plan as old as this one's. No plan from now on uses it, so each error of it ends a plan that did.
            if (_reported.ContainsKey(value.Name))
                return true;
            var finding = new ArchiveFinding(ArchiveFindingKind.Changed, error.Name, error.Reason);
            _reported.Add(value.Name, finding);
            _catalog.Report(finding, value);
            return true;
        }
    }

    private ArchiveObject? Find(string name)
    {
        lock (_gate)
            return _catalog.Objects.FirstOrDefault(item => item.Name == name || item.Files.Any(file => file.Name == name));
    }

    private void Take(ArchiveCatalog newer)
    {
        lock (_gate)
        {
            foreach (var value in newer.Objects)
            {
                if (_reported.TryGetValue(value.Name, out var finding))
                    newer.Report(finding, value);
            }

            _catalog = newer;
        }
    }

    private List<ShardChains> Shards()
    {
        lock (_gate)
            return [.. _catalog.RequiredShards.Select(_catalog.Chains)];
    }

    private async Task<RestoreTarget> TargetAsync(RestoreRequest request, List<ShardChains> shards, CancellationToken cancellation)
    {
        if (request.Record is not { } record)
            return request.Time is { } time ? RestoreTarget.AtTime(time) : RestoreTarget.Latest;
        if (request.OnlyShard || shards.Find(item => item.Shard == request.Shard) is not { } shard)
            return RestoreTarget.OnlyRecord(request.Shard, record);

        // Out of range: the planner says it best.
        if (await _resolver.TimeOfAsync(shard, record, cancellation).ConfigureAwait(false) is not { } stamp)
            return RestoreTarget.OnlyRecord(request.Shard, record);
        var (earliest, latest) = request.IfUncertain == IfUncertain.Stamped ? (stamp, stamp) : shard.Times.Of(record, stamp);
        return RestoreTarget.AtRecord(request.Shard, record, earliest) with { TimeMax = latest };
    }

    /// <summary>By the store's clock or by this machine's. Either can only make a restore refuse, never change what it restores.</summary>
    private bool IsAhead(ChainStep step)
    {
        var now = (retries.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return step.Range.LastTime > Math.Min(now, _catalog.StoredAt(step.Object) ?? now) + TimeJump.StepMicrosMax;
    }
}
