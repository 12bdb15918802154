using Akka.Event;
using Cluster.Storage.Diagnostics;

namespace Cluster.Persistence;

/// <summary>Writes a plugin log's storage events to the ActorSystem's log. The paths identify the plugin.</summary>
internal sealed class PluginStorageEvents(ILoggingAdapter log) : IStorageEvents
{
    public void TornTailTruncated(int shard, string path, long offset, Lsn firstLost, string reason) =>
        log.Warning(
            "Truncated the torn tail of {0} at offset {1}, LSN {2} ({3}). The tail was never fully synced.", path, offset, firstLost.Value,
            reason);

    public void SuffixTruncated(int shard, Lsn keep, Lsn last, string tailPath) =>
        log.Warning("Records {0} to {1} were removed; saved in {2}.", keep.Value + 1, last.Value, tailPath);

    public void UnsyncedRecordsCopied(int shard, Lsn first, Lsn last) =>
        log.Info("Log {0}: rewrote and synced records {1} to {2} after an unclean shutdown.", shard, first.Value, last.Value);
}
