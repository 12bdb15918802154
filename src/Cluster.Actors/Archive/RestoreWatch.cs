using Cluster.Archive.Restore;
using Cluster.Archive.Verify;

namespace Cluster.Actors.Archive;

/// <summary>
/// Judges the checks of the archive, and times the next one. A failover, a start or a move makes the archive look short for some seconds.
/// So a problem is checked again soon, and counts once it has lasted. Pure; not thread-safe.
/// </summary>
internal sealed class RestoreWatch(ArchiveSettings settings)
{
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(20);

    /// <summary>An idle shard's rest takes up to 20 s to reach the store. A lease is renewed every 10 s.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(45);

    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(4);

    private long? _troubledSince;

    /// <summary>The last check, with a problem only if that has lasted. Null before the first.</summary>
    public Restorability? Verdict { get; private set; }

    public bool IsTroubled => _troubledSince is not null;

    /// <summary>Until the next check.</summary>
    public TimeSpan Pause { get; private set; } = settings.CheckInterval;

    /// <param name="running">The nodes that should renew a lease in this store.</param>
    /// <param name="now">Monotonic µs.</param>
    public void Take(Restorability check, IEnumerable<(Guid Id, string Name)> running, long now)
    {
        string? problem = Absence(check, running) ?? check.Problem ?? Lag(check);
        _troubledSince = problem is null ? null : _troubledSince ?? now;
        var lasted = TimeSpan.FromMicroseconds(now - (_troubledSince ?? now));
        Verdict = check with { Problem = lasted >= Grace ? problem : null };
        var soon = lasted / 4 > PauseMin ? lasted / 4 : PauseMin;
        Pause = IsTroubled && soon < settings.CheckInterval ? soon : settings.CheckInterval;
    }

    private static string? Absence(Restorability check, IEnumerable<(Guid Id, string Name)> running)
    {
        long since = check.CheckedAt - (long)Silence.TotalMicroseconds;
        var absent = running.Where(node => check.Renewals.GetValueOrDefault(node.Id) < since);
        string names = string.Join(", ", absent.Select(static node => node.Name));
        return names.Length == 0 ? null : $"nothing from {names} arrives in this node's store, so what is led there is not in it";
    }

    private string? Lag(Restorability check) =>
        check.Through is not { } through ? "there is no moment that all shards have reached"
        : check.CheckedAt - through > (Silence + 2 * settings.RpoTarget).TotalMicroseconds
            ? $"it ends at {RestorePlanner.Moment(through)}, because a shard's later records are not in it"
            : null;
}
