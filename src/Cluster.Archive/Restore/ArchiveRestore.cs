using Cluster.Storage.Archive.Age;

namespace Cluster.Archive.Restore;

/// <summary>
/// Restores an archive into a data folder, on which the first node of a new cluster can start. Plans first, then restores shards in
/// parallel. Verifies every file hash, every record and the digest chain. Bypasses damaged objects if the archive has an alternative, and
/// fails otherwise. An interrupted restore can be resumed (<see cref="RestoreFolder"/>).
/// </summary>
internal static class ArchiveRestore
{
    /// <exception cref="RestoreRefusedException">The target cannot be restored. The message gives the possible range.</exception>
    /// <exception cref="RestoreFolderException">The folder holds something else.</exception>
    /// <exception cref="StorageFailedException">The disk is full or failing. The restore can be resumed.</exception>
    public static async Task<RestoreReport> RunAsync(
        RestoreOptions options, RestoreRequest request, CancellationToken cancellation = default)
    {
        using var folder = RestoreFolder.Open(options);
        folder.CheckSame(options.Root, request.ToString(), options.KeepExpired);
        try
        {
            return await RunAsync(folder, options, request, cancellation).ConfigureAwait(false);
        }
        catch (AgeException error) when (error.Problem == AgeProblem.NoMatch)
        {
            folder.AbandonIfEmpty();
            throw;
        }
    }

    private static async Task<RestoreReport> RunAsync(
        RestoreFolder folder, RestoreOptions options, RestoreRequest request, CancellationToken cancellation)
    {
        var catalog = await ArchiveCatalog.ReadAsync(options.Store, options.Root, options.Retries, cancellation).ConfigureAwait(false);
        var planning = new RestorePlanSession(options.Store, catalog, options.Identities, options.Retries);
        if (folder.Mark is null)
            folder.Write(await BeginAsync(options, planning, request, cancellation).ConfigureAwait(false));
        var mark = folder.Mark!;
        var progress = new RestoreProgress(options.Progress);
        foreach (var (shard, through) in mark.Shards)
            progress.Expect(planning.PlanShard(shard, through, mark.Branches.GetValueOrDefault(shard)));
        options.Environment.Files.DeleteFolder(folder.Scratch);
        options.Environment.Files.CreateFolder(folder.Scratch);
        var copies = new LocalCopies(options.Store, options.Root, folder.Scratch, options.Retries, options.CopiesBytesMax);
        await using (copies.ConfigureAwait(false))
        {
            await Parallel.ForEachAsync(
                mark.Shards,
                new ParallelOptions { MaxDegreeOfParallelism = options.ShardsAtOnce, CancellationToken = cancellation },
                async (item, token) =>
                {
                    using var feed = folder.Feed(item.Key, options.Identities, isLasting: false);
                    var sieve = options.OnlyKeys is { } wants && item.Key >= 0 ? new KeySieve(options, wants, feed) : null;
                    await FillAsync(item.Key, mark, planning, plan => sieve is null
                        ? feed.RunAsync(copies, plan, item.Value, progress.Used, token)
                        : sieve.RunAsync(plan, item.Value, progress.Used, token), token).ConfigureAwait(false);
                    await Task.Run(() => folder.Settle(feed, token), token).ConfigureAwait(false);
                }).ConfigureAwait(false);
        }

        // The shards that --only-shard leaves empty must serve too, and a child does so only with a mark.
        foreach (var empty in mark.Cluster.Serving.Where(shard => mark.Cluster.IsChild(shard) && !mark.Shards.ContainsKey(shard)))
        {
            using var feed = folder.Feed(empty, options.Identities, isLasting: false);
            await Task.Run(() => folder.Settle(feed, cancellation), cancellation).ConfigureAwait(false);
        }

        folder.Finish();
        var shards = mark.Shards.Select(item => new RestoredShard(item.Key, item.Value) { Moment = mark.MomentOf(item.Key) });
        return new RestoreReport(mark.Cluster, [.. shards], planning.Damage, progress.Done) { Lacking = mark.Lacking };
    }

    /// <summary>Restores one shard, falling back to other chains while any remain.</summary>
    private static async Task FillAsync(
        int shard, RestoreMark mark, RestorePlanSession planning, Func<ShardRestorePlan, Task> fill, CancellationToken cancellation)
    {
        while (true)
        {
            var plan = planning.PlanShard(shard, mark.Shards[shard], mark.Branches.GetValueOrDefault(shard));
            try
            {
                await fill(plan).ConfigureAwait(false);
                return;
            }
            catch (ArchiveException error)
            {
                // The next plan avoids this object.
                if (!await planning.LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }

    /// <summary>Creates the identity of the cluster that a restore or standby will become.</summary>
    /// <param name="move">The last move whose children it has.</param>
    internal static RestoredCluster NewCluster(ArchiveCatalog catalog, RestoreOptions options, int move)
    {
        var count = catalog.ShardCount;
        if (catalog.Info is { HashSlots.Count: > 0, History: null } info && options.HashSlots?.Invoke(count) is { } own
            && !own.SequenceEqual(info.HashSlots))
            throw new RestoreFolderException(
                $"{info.Name} maps hash slots to its {count} shards differently from this version: "
                + "restore with the version that wrote the archive");
        var settings = catalog.Info?.Settings.ToDictionary() ?? [];
        settings[ArchiveInfo.RestoredFromKey] = catalog.Root.Cluster.ToString();
        return new RestoredCluster(Guid.NewGuid(), Guid.NewGuid(), count, settings)
        {
            History = catalog.History?.SettledAfter(move),
        };
    }

    private static async Task<RestoreMark> BeginAsync(
        RestoreOptions options, RestorePlanSession planning, RestoreRequest request, CancellationToken cancellation)
    {
        var plan = await planning.PlanSoonAsync(request, options.Patience, options.Waiting, cancellation).ConfigureAwait(false);
        if (!plan.IsPossible || plan.Shards.Count == 0)
            throw new RestoreRefusedException(plan.Problems, planning.Damage);
        if (plan.Lacking.Count > 0 && !options.AcceptGap)
            throw new RestoreRefusedException([], plan.Lacking,
                "Replace the missing or damaged objects from a copy (`cluster archive verify --from URL` lists them), "
                + "or accept the loss: `cluster archive restore … --accept-gap`.");
        var free = options.Environment.Files.FreeBytes(options.Folder);
        if (plan.PlainBytes > free && options.OnlyKeys is null)
            throw new RestoreFolderException(
                $"{options.Folder} has {free >> 20} MiB free, but the restore needs about {plan.PlainBytes >> 20} MiB");
        if (plan.PlainBytes > free)
            options.Waiting?.Invoke($"{options.Folder} has {free >> 20} MiB free: if many keys match, give a larger folder with --to");
        return new RestoreMark
        {
            Root = options.Root,
            Request = request.ToString(),
            KeepExpired = options.KeepExpired,
            Moment = request.Time ?? plan.Shards.Max(static shard => shard.CompleteTime),
            Phase = RestorePhase.Filling,
            Cluster = NewCluster(planning.Catalog, options, plan.Move),
            Shards = plan.Shards.ToDictionary(static shard => shard.Shard, static shard => shard.Through!.Value),
            Branches = plan.Shards.ToDictionary(static shard => shard.Shard, static shard => shard.Start.Branch),
            Moments = plan.Shards.ToDictionary(static shard => shard.Shard, plan.MomentOf),
            Lacking = [.. plan.Lacking, .. plan.Approximations],
        };
    }
}
