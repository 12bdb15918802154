using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Retention;

/// <summary>
/// Carries out a <see cref="RetentionPlan"/>, and clears away contents that no side object tells of once they have been seen for a day: parts of snapshots that were given up, uploads that a crash
/// has interrupted. A content whose side object is there and cannot be read, damaged or written by a newer version, is none of these and stays. One call at a time per archive; two at once delete the same things.
/// </summary>
public sealed class ArchiveClearing(IObjectStore store, ArchiveRoot root, RetryPolicy retries)
{
    private static readonly TimeSpan OrphanAge = TimeSpan.FromDays(1);

    /// <summary>By the name of the side object that is missing: how many contents wait for it, and since when none has joined them. An upload that goes on adds one long before a day is over.</summary>
    private readonly Dictionary<string, (int Count, long Since)> _orphans = new(StringComparer.Ordinal);

    public async Task<RetentionPlan> PlanAsync(RetentionPolicy policy, CancellationToken cancellation) => (await ReadAsync(policy, cancellation).ConfigureAwait(false)).Plan;

    /// <summary>Returns what went. Throws <see cref="ObjectStoreException"/>: then the rest goes next time.</summary>
    public async Task<RetentionPlan> RunAsync(RetentionPolicy policy, CancellationToken cancellation)
    {
        var (catalog, plan) = await ReadAsync(policy, cancellation).ConfigureAwait(false);
        foreach (var value in plan.Deletions)
        {
            // The side object first: a content without one is part of nothing, a side object without its content is damage.
            await store.DeleteAsync(root.Path + value.SideName, cancellation).ConfigureAwait(false);
            foreach (var file in value.Files)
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
        var unreadable = catalog.Findings.Where(static finding => finding.Kind == ArchiveFindingKind.Unreadable).Select(static finding => finding.Name).ToHashSet(StringComparer.Ordinal);
        var seen = catalog.Findings.Where(static finding => finding.Kind == ArchiveFindingKind.WithoutSide).Select(static finding => finding.Name)
            .GroupBy(ArchiveNames.SideOf, StringComparer.Ordinal).Where(upload => !unreadable.Contains(upload.Key)).ToDictionary(static upload => upload.Key, static upload => upload.ToList(), StringComparer.Ordinal);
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
