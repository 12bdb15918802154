using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Retention;

/// <summary>
/// Executes a <see cref="RetentionPlan"/>. Also deletes content that has had no side object for a day, left by abandoned snapshots or
/// interrupted uploads. Content whose side object exists but is corrupt or from a newer version is kept. One call at a time per archive;
/// concurrent runs delete the same objects.
/// </summary>
internal sealed class RetentionRunner(IObjectStore store, ArchiveRoot root, RetryPolicy retries)
{
    private static readonly TimeSpan OrphanAge = TimeSpan.FromDays(1);

    /// <summary>
    /// For each missing side object: the number of its content files, and when that number last grew. An active upload adds a file far more
    /// often than once a day.
    /// </summary>
    private readonly Dictionary<string, (int Count, long Since)> _orphans = new(StringComparer.Ordinal);

    public async Task<RetentionPlan> PlanAsync(RetentionPolicy policy, CancellationToken cancellation) =>
        (await ReadAsync(policy, cancellation).ConfigureAwait(false)).Plan;

    /// <summary>Returns what was deleted. After an <see cref="ObjectStoreException"/> the next run deletes the rest.</summary>
    public async Task<RetentionPlan> RunAsync(RetentionPolicy policy, CancellationToken cancellation)
    {
        var (catalog, plan) = await ReadAsync(policy, cancellation).ConfigureAwait(false);
        var users = plan.Deletions.SelectMany(static value => value.Files).CountBy(static file => file.Name).ToDictionary();
        foreach (var value in plan.Deletions)
        {
            // Delete the side object first: orphaned content is harmless, but a side object without content is damage.
            await store.DeleteAsync(root.Path + value.SideName, cancellation).ConfigureAwait(false);
            foreach (var file in value.SeparateFiles.Where(file => --users[file.Name] == 0 && !plan.Shared.Contains(file.Name)))
                await store.DeleteAsync(root.Path + file.Name, cancellation).ConfigureAwait(false);
        }

        foreach (var generation in plan.Generations)
            await OldGenerations.DeleteAsync(store, generation, cancellation).ConfigureAwait(false);
        await ClearOrphansAsync(catalog, cancellation).ConfigureAwait(false);
        return plan;
    }

    private async Task<(ArchiveCatalog Catalog, RetentionPlan Plan)> ReadAsync(RetentionPolicy policy, CancellationToken cancellation)
    {
        var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, cancellation).ConfigureAwait(false);
        var now = (retries.Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
        var plan = RetentionPlan.Make(catalog, policy, now);
        var generations = await OldGenerations.FindAsync(store, catalog, plan, policy, cancellation).ConfigureAwait(false);
        return (catalog, plan with { Generations = generations });
    }

    private async Task ClearOrphansAsync(ArchiveCatalog catalog, CancellationToken cancellation)
    {
        var now = retries.Time.GetTimestamp();
        var unreadable = catalog.Findings.Where(static finding => finding.Kind == ArchiveFindingKind.Unreadable).Select(static finding =>
            finding.Name).ToHashSet(StringComparer.Ordinal);
        var doubtful = RetentionPlan.DoubtfulSnapshots(catalog);
        var seen =
            catalog.Findings.Where(static finding => finding.Kind == ArchiveFindingKind.WithoutSide).Select(static finding => finding.Name)
            .Where(name => !doubtful.Contains(ArchiveNames.SnapshotsOf(name) ?? ""))
            .GroupBy(ArchiveNames.SideOf, StringComparer.Ordinal).Where(upload => !unreadable.Contains(upload.Key)).ToDictionary(
                static upload => upload.Key, static upload => upload.ToList(), StringComparer.Ordinal);
        foreach (var gone in _orphans.Keys.Where(side => !seen.ContainsKey(side)).ToList())
            _orphans.Remove(gone);
        foreach (var (side, contents) in seen)
        {
            if (!_orphans.TryGetValue(side, out var known) || contents.Count > known.Count)
            {
                _orphans[side] = (contents.Count, now);
                continue;
            }

            if (retries.Time.GetElapsedTime(known.Since) < OrphanAge)
                continue;
            foreach (var name in contents)
                await store.DeleteAsync(root.Path + name, cancellation).ConfigureAwait(false);
            _orphans.Remove(side);
        }
    }
}
