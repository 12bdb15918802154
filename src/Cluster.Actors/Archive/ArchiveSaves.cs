using System.Diagnostics;
using Akka.Actor;
using Cluster.Archive.Verify;

namespace Cluster.Actors.Archive;

/// <summary>
/// What BGSAVE, LASTSAVE and INFO say about the archive (docs/design/archive.md#saves). Times are µs since 1970. Any thread.
/// Invariant: a time counts as saved only if a check of the store has planned a restore of the whole cluster to it.
/// </summary>
internal sealed class ArchiveSaves(ArchiveContext archive)
{
    /// <summary>Below feature level 11, an idle shard of another node takes up to 20 s.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50), OrderInterval = TimeSpan.FromSeconds(1);

    /// <summary>A client that polls LASTSAVE causes a listing of the store at most this often.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    private long _failedTime;
    private long _polledAt;
    private int _running;

    public bool IsRunning => Volatile.Read(ref _running) > 0;

    /// <summary>0 if no moment is known to be restorable.</summary>
    public long SavedTime => archive.Archiver.LastCheck?.Through ?? 0;

    /// <summary>Why the backup must not be relied on, or null.</summary>
    public string? Problem => archive.Report switch
    {
        { IsExcluded: true } => "another process archives under this node's id",
        { Failures: [var failure, ..] } => failure,
        { Check: null } => "the archive has not been checked yet",
        { Check.Problem: { } problem } => problem,
        { IsAiling: true } => "a shard is not being archived",
        _ when SavedTime == 0 => "no moment can be restored yet",
        _ when SavedTime < Volatile.Read(ref _failedTime) => "the last save has failed",
        _ => archive.TestRestoreFailure,
    };

    /// <summary>How far the last check could restore that shard.</summary>
    public long SavedLsn(int shard)
    {
        var ends = archive.Archiver.LastCheck?.Ends.Where(end => end.Key.Shard == shard).OrderBy(end => end.Key.Branch);
        return ends?.LastOrDefault().Value.Value ?? 0;
    }

    /// <summary>Has the archive checked soon, unless that was done or asked for just now.</summary>
    public void Refresh()
    {
        long now = archive.Archiver.Now, last = Math.Max(Volatile.Read(ref _polledAt), archive.Archiver.LastCheck?.CheckedAt ?? 0);
        if (Math.Abs(now - last) < PollInterval.TotalMicroseconds) return;
        Volatile.Write(ref _polledAt, now);
        OrderCheck();
    }

    /// <summary>Waits until that time can be restored. Returns why it cannot, or null.</summary>
    public async Task<string?> SaveAsync(long time)
    {
        Interlocked.Increment(ref _running);
        long begun = Stopwatch.GetTimestamp();
        var nextOrder = TimeSpan.Zero;
        var patience = Patience + TimeSpan.FromMicroseconds(Math.Max(0, time - archive.Archiver.Now));
        using var timer = new PeriodicTimer(LookInterval);
        while (!Reaches(archive.Archiver.LastCheck, time) && Stopwatch.GetElapsedTime(begun) is var waited && waited < patience)
        {
            if (waited >= nextOrder)
            {
                archive.Advance();
                if (nextOrder > TimeSpan.Zero) OrderCheck();
                nextOrder = waited + (waited / 4 > OrderInterval ? waited / 4 : OrderInterval);
            }

            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        }

        var check = archive.Archiver.LastCheck;
        string? problem = Reaches(check, time) ? null
            : Problem ?? check?.Problem ?? $"a shard's last writes have not reached it within {Patience.TotalSeconds} s";
        if (problem is not null) Volatile.Write(ref _failedTime, time);
        Interlocked.Decrement(ref _running);
        return problem;
    }

    private static bool Reaches(Restorability? check, long time) => check is { Problem: null } && check.Through >= time;

    private void OrderCheck() => archive.Scheduler?.Tell(new CheckArchive(), ActorRefs.NoSender);
}
