using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// Creates restore plans for one archive and remembers damage. An object found damaged during planning or restoring is excluded from all
/// later plans. Any thread.
/// </summary>
internal sealed class RestorePlanSession(
    IObjectStore store, ArchiveCatalog catalog, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    private const int ListingsMax = 4;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _refreshing = new(1);
    private ArchiveCatalog _catalog = catalog;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ArchiveFinding> _reported = new(StringComparer.Ordinal);
    private readonly RestoreResolver _resolver = new(store, catalog.Root, identities, retries);

    public ArchiveCatalog Catalog => _catalog;

    /// <summary>The damage found so far.</summary>
    public IReadOnlyList<ArchiveFinding> Damage
    {
        get
        {
            lock (_gate)
                return [.. _reported.Values];
        }
    }

    /// <summary>Creates a plan with each shard's exact last record and time. Reads the objects that contain those records.</summary>
    public Task<RestorePlan> PlanAsync(RestoreRequest request, CancellationToken cancellation = default) =>
        PlanAsync(request, exact: true, cancellation);

    /// <summary>
    /// Also waits for a very recent target time, which a running cluster archives within seconds. Waits until at most
    /// <paramref name="patience"/> after the target, by the local clock. Calls <paramref name="waiting"/> once if it waits.
    /// </summary>
    public async Task<RestorePlan> PlanSoonAsync(RestoreRequest request, TimeSpan patience, Action<string>? waiting,
        CancellationToken cancellation)
    {
        var reported = false;
        while (true)
        {
            var plan = await PlanAsync(request, cancellation).ConfigureAwait(false);
            if (plan.IsPossible || request.Time is not { } time
                || !plan.Problems.All(static problem => problem.Kind == RestoreObstacle.TooLate))
                return plan;
            var age = retries.Time.GetUtcNow() - DateTimeOffset.UnixEpoch.AddMicroseconds(time);
            if (age < TimeSpan.Zero || age >= patience)
                return plan;
            if (!reported)
                waiting?.Invoke(
                    $"{RestorePlanner.Moment(time)} is not archived by all shards yet, "
                    + "which takes a busy cluster about two seconds and an idle one up to twenty: "
                    + $"waiting for up to {Math.Ceiling((patience - age).TotalSeconds)} s");
            reported = true;
            await Task.Delay(LookInterval, retries.Time, cancellation).ConfigureAwait(false);
            await RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="exact">If false, uses only metadata and omits details that would require reading records.</param>
    public async Task<RestorePlan> PlanAsync(RestoreRequest request, bool exact, CancellationToken cancellation)
    {
        if (!request.IsLatest)
            return await PlanOnceAsync(request, exact, cancellation).ConfigureAwait(false);

        // A live archive grows and merges during a listing, so records that seem missing may just be newer than the listing. Only records
        // known before a listing must appear in it.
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
                lacking = RestoreShortfall.Find(plan, ends, _catalog);
            lacking.AddRange(LackingAfter(plan.Move, ends));
            if (lacking.Count == 0 || listing == ListingsMax)
                return plan with { Lacking = [.. plan.Lacking, .. lacking] };
            await RefreshAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether stamps around that moment are wrong although no side object shows it (<see cref="FrozenStamps"/>).</summary>
    public async Task<bool> HasFrozenStampsAsync(long time, CancellationToken cancellation) =>
        FrozenStamps.At(await MetaStampsAsync(cancellation).ConfigureAwait(false), time) is not null;

    /// <inheritdoc cref="MovePlanner.LackingAfter"/>
    internal IEnumerable<ArchiveFinding> LackingAfter(int move, IReadOnlyDictionary<int, Lsn> ends) =>
        _catalog.History is { } history ? new MovePlanner(history, Shards()).LackingAfter(move, ends) : [];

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

    internal async Task RefreshAsync(CancellationToken cancellation)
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
            var (shards, history) = (Shards(), _catalog.History);
            if (_catalog.UnknownMove is { } move)
                return new RestorePlan([], [new(RestoreObstacle.NoStart, -1, $"{move.Name}: {move.Text}.")], [], null);
            Func<RestoreTarget, RestorePlan> planner =
                history is null ? target => RestorePlanner.Plan(shards, target) : new MovePlanner(history, shards).Plan;
            try
            {
                var target = await TargetAsync(request, shards, cancellation).ConfigureAwait(false);
                target = target with { IfUncertain = request.IfUncertain, IsAhead = IsAhead };
                var plan = planner(target);
                if (exact && plan.IsPossible && request.Time is { } time
                    && await _resolver.FrozenAsync(shards[0].At(time, request.IfUncertain == IfUncertain.Later), time, cancellation)
                        .ConfigureAwait(false) is { } stamps)
                    plan = planner(target with { Stamps = stamps });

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
                // Plan again without that object.
                if (!await LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }

    /// <summary>Plans one shard up to a known record. Throws <see cref="RestoreRefusedException"/> if no chain reaches it.</summary>
    public ShardRestorePlan PlanShard(int shard, Lsn through) => PlanShard(shard, through, branch: null);

    internal ShardRestorePlan PlanShard(int shard, Lsn through, int? branch)
    {
        ShardChains chains;
        lock (_gate)
            chains = _catalog.Chains(shard);
        if (branch is not null)
            chains = chains.Branches.FirstOrDefault(item => item.Branch == branch) ?? ChainBuilder.Build(shard, []);
        var plan = RestorePlanner.Plan([chains], RestoreTarget.OnlyRecord(shard, through));
        return plan.IsPossible ? plan.Shards[0] : throw new RestoreRefusedException(plan.Problems, Damage);
    }

    /// <summary>
    /// Plans the rest of a partly restored shard. Continues from its existing records if that reaches as far as any chain. Returns null if
    /// nothing can be restored.
    /// </summary>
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
    /// Excludes the object named in an error from later plans. A missing object first triggers a new listing, because a live archive merges
    /// objects. Returns false if a retry would not help.
    /// </summary>
    public async Task<bool> LearnAsync(ArchiveException error, CancellationToken cancellation)
    {
        if (error.IsMissing)
        {
            await _refreshing.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                if (Find(error.Name).Count > 0)
                    Take(await ArchiveCatalog.ReadAsync(store, _catalog.Root, retries, _catalog, cancellation).ConfigureAwait(false));
                if (Find(error.Name).Count == 0)
                    return true;
            }
            finally
            {
                _refreshing.Release();
            }
        }

        lock (_gate)
        {
            // Another shard may have reported it first. No new plan uses the object, so each such error ends an old plan and the retries
            // are finite.
            var (users, finding) = (Find(error.Name), new ArchiveFinding(ArchiveFindingKind.Changed, error.Name, error.Reason));
            foreach (var value in users.Where(value => _reported.TryAdd(value.Name, finding)))
                _catalog.Report(finding, value);
            return users.Count > 0;
        }
    }

    /// <summary>The object with that name or file. Layered snapshots share files.</summary>
    private List<ArchiveObject> Find(string name)
    {
        lock (_gate)
            return [.. _catalog.Objects.Where(item => item.Name == name || item.Files.Any(file => file.Name == name))];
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

        // Out of range. The planner gives the best error message.
        if (await _resolver.TimeOfAsync(shard, record, cancellation).ConfigureAwait(false) is not { } stamp)
            return RestoreTarget.OnlyRecord(request.Shard, record);
        var (earliest, latest) = request.IfUncertain == IfUncertain.Stamped ? (stamp, stamp) : shard.Times.Of(record, stamp);
        return RestoreTarget.AtRecord(request.Shard, record, earliest) with { TimeMax = latest };
    }

    /// <summary>Uses the store's clock or the local one. Either can only cause a rejection, never change what is restored.</summary>
    private bool IsAhead(ChainStep step)
    {
        var now = (retries.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        return step.Range.LastTime > Math.Min(now, _catalog.StoredAt(step.Object) ?? now) + TimeJump.StepMicrosMax;
    }
}
