using Cluster.Actors.Archive;
using Cluster.Archive.Restore;

namespace Cluster.Server.Http.Documents;

/// <summary>What the archive can restore, by what was read from the store. The times are UTC, as `--time` takes them.</summary>
/// <param name="RestorableTo">Null if no moment can be restored, or before the first check.</param>
/// <param name="CheckedAt">When a restore was planned from a listing. Null before that, and for a node that leads nothing.</param>
/// <param name="VerifiedAt">When the contents were compared with their hashes. Null while those of a shard have not been.</param>
/// <param name="TestRestoredAt">The last test restore that has decrypted and restored all shards.</param>
/// <param name="IsShort">The latest state cannot be restored.</param>
/// <param name="IsOutdated">The store has been failing since the check, so it may have lost what the check saw.</param>
/// <param name="HashesTestedAt">The last test on a node that cannot decrypt the archive, unless a test restore has followed.</param>
internal sealed record BackupStatus(
    string? RestorableTo, string? CheckedAt, string? VerifiedAt, string? TestRestoredAt, bool IsShort, bool IsOutdated = false,
    string? HashesTestedAt = null)
{
    /// <summary>Null without an archive.</summary>
    public static BackupStatus? Of(ArchiveContext? archive) => archive is not { Report: var report } ? null : new(
        TextOf(report.Restorable?.Through), TextOf(report.Restorable?.CheckedAt), TextOf(archive.VerifiedAt),
        TextOf(archive.Checks.RestoredAt), report.IsInDoubt || report.Restorable?.Problem is not null,
        report is { IsAiling: true, Failures.Count: > 0 },
        archive.Checks.TestedAt > archive.Checks.RestoredAt ? TextOf(archive.Checks.TestedAt) : null)
    {
        NeedsKey = archive.Archiver.Encrypts,
        IsInDoubt = report.IsInDoubt,
    };

    /// <summary>The archive is encrypted. No check shows that the operator has its key.</summary>
    public bool NeedsKey { get; init; }

    /// <summary>It is short, as for some seconds after a start or a failover. An alarm follows if the next checks confirm that.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>
    /// The newest check counts, unless one has found the archive short: the others learn of damage in the contents only at their next.
    /// </summary>
    public static BackupStatus? Join(IEnumerable<BackupStatus?> nodes)
    {
        var all = nodes.OfType<BackupStatus>().ToList();
        var checks = all.FindAll(static one => one.CheckedAt is not null);
        var chosen = checks.Where(static one => one.IsShort).MinBy(static one => one.RestorableTo ?? "", StringComparer.Ordinal)
            ?? checks.MaxBy(static one => one.CheckedAt, StringComparer.Ordinal) ?? all.FirstOrDefault();
        string? restored = all.Select(static one => one.TestRestoredAt).Max(StringComparer.Ordinal);
        string? hashed = all.Select(static one => one.HashesTestedAt).Max(StringComparer.Ordinal);
        return chosen is null ? null : chosen with
        {
            VerifiedAt = checks.Select(static one => one.VerifiedAt).Order(StringComparer.Ordinal).FirstOrDefault(),
            TestRestoredAt = restored,
            IsInDoubt = chosen.IsInDoubt && checks.TrueForAll(static one => one.IsInDoubt || !one.IsShort),
            HashesTestedAt = string.CompareOrdinal(hashed, restored) > 0 ? hashed : null,
        };
    }

    public override string ToString() =>
        (CheckedAt is null ? "not checked yet"
            : $"{Finding} (checked {Seconds(CheckedAt)}, by a listing)")
        + (VerifiedAt is null ? "; contents unverified" : $"; contents verified {Seconds(VerifiedAt)}, by their hashes")
        + (TestRestoredAt is null ? "; no test restore" : $"; test restore {Seconds(TestRestoredAt)}")
        + (HashesTestedAt is null ? "" : $" (the test of {Seconds(HashesTestedAt)} could not decrypt, and compared only hashes)");

    private string Finding => RestorableTo is null ? IsInDoubt ? "waiting for uploads of all shards" : "NOT RESTORABLE"
        : IsOutdated ? $"UNKNOWN while the store fails; it had everything up to {RestorableTo}"
        : $"restorable to {RestorableTo}{(NeedsKey ? " if you have its key" : "")}";

    private static string? TextOf(long? time) => time > 0 ? RestorePlanner.Moment(time.Value) : null;

    private static string Seconds(string moment) => moment.Split('.')[0] + "Z";
}
