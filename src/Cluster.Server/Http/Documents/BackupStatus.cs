using Cluster.Actors.Archive;
using Cluster.Storage.Archive.Restore;

namespace Cluster.Server.Http.Documents;

/// <summary>What the archive can restore, as it was read back from the store. The times are UTC, as `--time` takes them.</summary>
/// <param name="RestorableTo">Null if no moment can be restored, or before the first check.</param>
/// <param name="CheckedAt">Null before the first check, and for a node that leads nothing.</param>
/// <param name="VerifiedAt">Null while the contents of a shard are unverified.</param>
/// <param name="TestRestoredAt">The last test restore that has succeeded.</param>
/// <param name="IsShort">The latest state cannot be restored.</param>
/// <param name="IsOutdated">The store has been failing since the check, so it may have lost what the check saw.</param>
internal sealed record BackupStatus(
    string? RestorableTo, string? CheckedAt, string? VerifiedAt, string? TestRestoredAt, bool IsShort, bool IsOutdated = false)
{
    /// <summary>Null without an archive.</summary>
    public static BackupStatus? Of(ArchiveContext? archive) => archive is not { Report: var report } ? null : new(
        TextOf(report.Restorable?.Through), TextOf(report.Restorable?.CheckedAt), TextOf(archive.Contents.OldestOf(report.Shards)),
        TextOf(archive.TestRestoredAt), report.IsInDoubt || report.Restorable?.Problem is not null,
        report is { IsAiling: true, Failures.Count: > 0 });

    /// <summary>
    /// The newest check counts, unless one has found the archive short: only a shard's leader knows of damage in its contents.
    /// </summary>
    public static BackupStatus? Join(IEnumerable<BackupStatus?> nodes)
    {
        var all = nodes.OfType<BackupStatus>().ToList();
        var checks = all.FindAll(static one => one.CheckedAt is not null);
        var chosen = checks.Where(static one => one.IsShort).MinBy(static one => one.RestorableTo ?? "", StringComparer.Ordinal)
            ?? checks.MaxBy(static one => one.CheckedAt, StringComparer.Ordinal) ?? all.FirstOrDefault();
        return chosen is null ? null : chosen with
        {
            VerifiedAt = checks.Select(static one => one.VerifiedAt).Order(StringComparer.Ordinal).FirstOrDefault(),
            TestRestoredAt = all.Select(static one => one.TestRestoredAt).Max(StringComparer.Ordinal),
        };
    }

    public override string ToString() =>
        (CheckedAt is null ? "not checked yet"
            : $"{Finding} (checked {Seconds(CheckedAt)})")
        + (VerifiedAt is null ? "; contents unverified" : $"; contents verified {Seconds(VerifiedAt)}")
        + (TestRestoredAt is null ? "; no test restore" : $"; test restore {Seconds(TestRestoredAt)}");

    private string Finding => RestorableTo is null ? "NOT RESTORABLE"
        : IsOutdated ? $"UNKNOWN while the store fails; it had everything up to {RestorableTo}"
        : $"restorable to {RestorableTo}";

    private static string? TextOf(long? time) => time > 0 ? RestorePlanner.Moment(time.Value) : null;

    private static string Seconds(string moment) => moment.Split('.')[0] + "Z";
}
