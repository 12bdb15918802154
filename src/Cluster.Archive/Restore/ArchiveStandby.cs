using Cluster.Storage.Archive.Age;

namespace Cluster.Archive.Restore;

/// <summary>The result of one standby round.</summary>
/// <param name="Records">The number of new records in all shards.</param>
/// <param name="Through">Every shard is complete up to this moment, µs; 0 if a shard has nothing.</param>
/// <param name="Problems">Complete sentences that explain why a shard cannot advance.</param>
internal sealed record StandbyRound(long Records, long Through, IReadOnlyList<string> Problems)
{
    /// <summary>Every shard has all that was archived. Problems then name only damage that was bypassed.</summary>
    public bool IsComplete { get; init; }
}

/// <summary>
/// A warm standby: a data folder that applies new archive objects round by round. Its shards stay open and are garbage-collected, as on a
/// node. It lags the archive by up to one round. <see cref="OpenAsCluster"/> promotes it without needing the archive. One call at a time.
/// Invariant: the mark names shards that together have every key. It passes from a move's parents to its children once all of those are
/// ready and durable, and never back. Only then are the parents deleted.
/// </summary>
internal sealed class ArchiveStandby : IDisposable
{
    private const string Request = "follow";

    private readonly RestoreOptions _options;
    private readonly RestoreFolder _folder;
    private readonly Dictionary<int, ShardFeed> _feeds = [];
    private ArchiveCatalog? _catalog;
    private MoveHistory? _history;

    private ArchiveStandby(RestoreOptions options, RestoreFolder folder) => (_options, _folder) = (options, folder);

    /// <summary>Creates a standby in an empty folder, or resumes an existing one.</summary>
    public static ArchiveStandby Open(RestoreOptions options)
    {
        var folder = RestoreFolder.Open(options);
        try
        {
            folder.CheckSame(options.Root, Request, keepExpired: false);
            return folder.Mark?.Phase != RestorePhase.Settling
                ? new ArchiveStandby(options, folder)
                : throw new RestoreFolderException(
                    $"the promotion of {options.Folder} to a cluster was interrupted: "
                    + $"finish it with `cluster archive open --data {options.Folder}`");
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    /// <summary>Applies all newly archived records.</summary>
    public async Task<StandbyRound> RunAsync(CancellationToken cancellation = default)
    {
        try
        {
            return await RunRoundAsync(cancellation).ConfigureAwait(false);
        }
        catch (AgeException error) when (error.Problem == AgeProblem.NoMatch)
        {
            _folder.AbandonIfEmpty();
            throw;
        }
    }

    private async Task<StandbyRound> RunRoundAsync(CancellationToken cancellation)
    {
        _catalog = await ArchiveCatalog.ReadAsync(_options.Store, _options.Root, _options.Retries, _catalog, cancellation)
            .ConfigureAwait(false);

        // A new archive may not have all shards yet.
        if (_folder.Mark is null && _catalog.Info is null)
            return new StandbyRound(0, 0, [RestoreShortfall.UnknownShards]);
        var planning = new RestorePlanSession(_options.Store, _catalog, _options.Identities, _options.Retries);
        var problems = new List<string>();
        var ends = _catalog.KnownEnds();

        // Lists again if the leases are ahead of the listing.
        var latest = await planning.PlanAsync(RestoreRequest.Latest, exact: false, cancellation).ConfigureAwait(false);
        problems.AddRange(latest.Lacking.Where(static finding => finding.Kind == ArchiveFindingKind.Unreadable).Select(Sentence));
        problems.AddRange(latest.Problems.Where(static item => item.Kind == RestoreObstacle.Forked).Select(static item => item.Text));
        if (planning.Catalog.UnknownMove is { } unknown)
            return new StandbyRound(0, 0, [.. problems, Sentence(unknown)]);
        var move = LearnShards(planning.Catalog, latest.Move);
        problems.AddRange(planning.LackingAfter(move, ends).Select(Sentence));
        var wanted = _folder.Mark!.Cluster with { History = _history?.SettledAfter(move) };
        List<int> serving = [-1, .. wanted.Serving];

        // The copy of the next move is fetched as it is made, so that the standby does not fall behind at its end.
        List<int> filling = [.. _history?.Moves.Where(later => later > move).Take(1).SelectMany(_history.ChildrenOf) ?? []];
        var (records, through) = (0L, long.MaxValue);
        _options.Environment.Files.DeleteFolder(_folder.Scratch);
        _options.Environment.Files.CreateFolder(_folder.Scratch);
        var copies = new LocalCopies(_options.Store, _options.Root, _folder.Scratch, _options.Retries, _options.CopiesBytesMax);
        await using (copies.ConfigureAwait(false))
        {
            foreach (var shard in serving.Concat(filling))
            {
                if (!_feeds.TryGetValue(shard, out var feed))
                    _feeds[shard] = feed = _folder.Feed(shard, _options.Identities, isLasting: true);
                feed.OpenExisting(cancellation);
                var before = feed.Last;
                var end = await FollowAsync(feed, copies, planning, cancellation).ConfigureAwait(false);
                records += Math.Max(0, feed.Last.Value - before.Value);
                if (filling.Contains(shard))
                    continue;
                through = Math.Min(through, end);
                if (feed.Last.IsNone)
                    problems.Add($"nothing of {ArchiveNames.Shard(shard)} can be restored yet");
                else if (ends.GetValueOrDefault(shard) > feed.Last)
                    problems.Add($"records {feed.Last.Next} to {ends[shard]} of {ArchiveNames.Shard(shard)} were archived and are missing");
            }
        }

        if (RecordProgress(wanted, serving))
            DiscardOthers(_folder, _feeds, [.. serving, .. filling]);
        else
            through = 0;
        return new StandbyRound(records, through, [.. problems, .. planning.Damage.Select(Sentence)]) { IsComplete = problems.Count == 0 };

        static string Sentence(ArchiveFinding finding) => $"{finding.Name}: {finding.Text}";
    }

    /// <summary>Makes the shards durable and closes them. Blocks.</summary>
    public void Close()
    {
        foreach (var feed in _feeds.Values)
            feed.Close();
    }

    public void Dispose()
    {
        foreach (var feed in _feeds.Values)
            feed.Dispose();
        _folder.Dispose();
    }

    /// <summary>
    /// Promotes the standby permanently: a node started on the folder is the first of a new cluster. Can be repeated after an interruption.
    /// Blocks.
    /// </summary>
    /// <exception cref="RestoreFolderException">The folder is not a standby, or a shard has not arrived yet.</exception>
    public static RestoredCluster OpenAsCluster(RestoredFolderOptions options, CancellationToken cancellation = default)
    {
        if (!options.Environment.Files.FolderExists(options.Folder) || RestoreMark.Read(options.Environment.Files,
            options.Folder) is not { Phase: RestorePhase.Following or RestorePhase.Settling })
            throw new RestoreFolderException(
                $"{options.Folder} is not a standby: create one with `cluster archive follow --from URL --to DIR`");
        using var folder = RestoreFolder.Open(options);
        var mark = folder.Mark!;
        if (mark.Shards.Count == 0)
            throw new RestoreFolderException(
                $"{options.Folder} has not received all shards yet: "
                + "run `cluster archive follow` until it reports that the standby is complete");
        var feeds = mark.Shards.Keys.ToDictionary(static shard => shard, shard => folder.Feed(shard, [], isLasting: false));
        try
        {
            if (mark.Phase == RestorePhase.Following)
            {
                // The cluster starts from each shard's current state.
                foreach (var (shard, feed) in feeds)
                {
                    feed.OpenExisting(cancellation);
                    if (feed.Last < mark.Shards[shard])
                    {
                        throw new RestoreFolderException(
                            $"{options.Folder} has lost records {feed.Last.Next} to {mark.Shards[shard]} of {ArchiveNames.Shard(shard)}: "
                            + $"run `cluster archive follow --from URL --to {options.Folder} --once` first");
                    }
                }

                folder.Write(mark with
                {
                    Phase = RestorePhase.Settling,
                    Shards = feeds.ToDictionary(static item => item.Key, static item => item.Value.Last)
                });
            }

            DiscardOthers(folder, feeds, [.. feeds.Keys]);
            foreach (var feed in feeds.Values)
                folder.Settle(feed, cancellation);
            folder.Finish();
            return mark.Cluster;
        }
        finally
        {
            foreach (var feed in feeds.Values)
                feed.Dispose();
        }
    }

    private static void DiscardOthers(RestoreFolder folder, Dictionary<int, ShardFeed> feeds, List<int> kept)
    {
        foreach (var shard in Enumerable.Range(0, folder.Mark!.Cluster.ShardCount).Except(kept))
        {
            using var feed = feeds.Remove(shard, out var open) ? open : folder.Feed(shard, [], isLasting: false);
            feed.Discard();
        }
    }

    /// <summary>Stores every shard number in the mark before a folder gets it. Returns the last move whose children are to serve.</summary>
    private int LearnShards(ArchiveCatalog catalog, int move)
    {
        var branches = catalog.Ends().ToDictionary(static end => end.Key, static end => end.Value.Branch);
        if (_folder.Mark is null)
        {
            _folder.Write(new RestoreMark
            {
                Root = _options.Root, Request = Request, KeepExpired = false, Moment = 0, Phase = RestorePhase.Following,
                Cluster = ArchiveRestore.NewCluster(catalog, _options, move), Shards = new Dictionary<int, Lsn>(), Branches = branches,
            });
        }

        var mark = _folder.Mark!;
        var made = mark.Cluster.History?.Finished ?? 0;

        // An archive that has lost its newest map takes nothing back.
        _history = catalog.History is { } history && history.Shards.Count >= mark.Cluster.ShardCount ? history : mark.Cluster.History;
        if (_history?.Shards.Count > mark.Cluster.ShardCount)
        {
            _folder.Write(mark with
            {
                Cluster = mark.Cluster with { ShardCount = _history.Shards.Count, History = _history.SettledAfter(made) },
                Branches = branches.ToDictionary(
                    static end => end.Key, end => end.Key < mark.Cluster.ShardCount ? mark.Branches.GetValueOrDefault(end.Key) : end.Value),
            });
        }

        return Math.Max(made, move);
    }

    /// <summary>Makes a round's progress durable and stores it in the mark, against which the standby is checked when it opens.</summary>
    /// <returns>False if a shard has not arrived yet.</returns>
    private bool RecordProgress(RestoredCluster cluster, List<int> shards)
    {
        foreach (var feed in _feeds.Values)
            feed.Flush();
        var mark = _folder.Mark!;
        if (shards.Exists(shard => _feeds[shard].Last.IsNone || (cluster.IsChild(shard) && !_feeds[shard].IsFilled)))
            return false;
        if (shards.Exists(shard => _feeds[shard].Last != mark.Shards.GetValueOrDefault(shard)))
            _folder.Write(mark with { Cluster = cluster, Shards = shards.ToDictionary(static one => one, one => _feeds[one].Last) });
        return true;
    }

    /// <summary>Returns the moment up to which the shard is complete, µs.</summary>
    private async Task<long> FollowAsync(
        ShardFeed feed, LocalCopies copies, RestorePlanSession planning, CancellationToken cancellation)
    {
        while (true)
        {
            if (planning.PlanOn(feed.Shard, feed.Last) is not { } plan)
                return 0;
            if (plan.Start.Branch > _folder.Mark!.Branches.GetValueOrDefault(feed.Shard))
                throw new RestoreFolderException(
                    $"{ArchiveNames.Shard(feed.Shard)} of the cluster has lost records and gone on without them. "
                    + $"{_options.Folder} keeps the earlier history: follow into an empty folder");
            try
            {
                // Keep the applied records even if the archive has lost its end.
                if (plan.Start.End > feed.Last)
                    await feed.RunAsync(copies, plan, plan.Start.End, static _ => { }, cancellation).ConfigureAwait(false);
                return plan.ThroughTime ?? 0;
            }
            catch (ArchiveException error)
            {
                // The next plan avoids this object.
                if (!await planning.LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }
}
