using Akka.Event;
using Cluster.Archive.Upload;
using Cluster.Shards.Status;

namespace Cluster.Actors.Archive;

/// <summary>
/// Monitors the unarchived log. It warns at 50% of the limit and at each further 10%. At the limit, the shard either rejects writes until
/// the backlog falls to 75%, or accepts a gap in the archive. Not thread-safe.
/// </summary>
internal sealed class ArchiveBacklogMonitor(ArchiveSettings settings, ShardDirectory directory, ILoggingAdapter log)
{
    private const int AlarmTenths = 5;

    private readonly Dictionary<int, int> _reported = [];

    /// <summary>Returns the shards that must accept a gap now.</summary>
    public List<int> Look(IReadOnlyList<ShardArchiveStatus> shards)
    {
        var givenUp = new List<int>();
        foreach (var shard in shards)
        {
            var cell = directory[shard.Shard];
            bool stopped = cell.WritesStopped;
            bool full = shard.HeldBytes >= settings.BehindBytesMax;
            if (settings.WhenBehind == WhenBehind.StopWrites)
                cell.WritesStopped = full || (stopped && shard.HeldBytes > settings.BehindBytesMax / 4 * 3);
            else if (full)
                givenUp.Add(shard.Shard);
            LogBacklog(shard, stopped, cell.WritesStopped);
        }

        return givenUp;
    }

    private void LogBacklog(ShardArchiveStatus shard, bool wasStopped, bool isStopped)
    {
        int tenths = (int)Math.Min(10, shard.HeldBytes * 10 / settings.BehindBytesMax);
        int reported = _reported.GetValueOrDefault(shard.Shard);
        _reported[shard.Shard] = tenths < AlarmTenths ? 0 : Math.Max(reported, tenths);
        if (isStopped && !wasStopped)
            log.Error("shard {Shard}: writes are rejected: {HeldMiB} MiB of unarchived log have reached cluster.archive.max-behind-bytes. "
                + "CLUSTER ARCHIVE STATUS shows the cause. Writes resume once it is fixed; CLUSTER ARCHIVE SNAPSHOT retries immediately",
                shard.Shard, shard.HeldBytes >> 20);
        else if (wasStopped && !isStopped)
            log.Info("shard {Shard}: the archive has caught up, writes resume", shard.Shard);
        else if (tenths >= AlarmTenths && tenths > reported)
            log.Warning("shard {Shard}: {HeldMiB} MiB of log are not archived, {Percent} % of cluster.archive.max-behind-bytes. "
                + "See CLUSTER ARCHIVE STATUS", shard.Shard, shard.HeldBytes >> 20, tenths * 10);
    }
}
