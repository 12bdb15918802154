using System.Collections.Concurrent;
using Cluster.Shards.Contracts;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Records;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Logging;

/// <summary>Writes storage events to the node's log.</summary>
internal sealed class StorageLog(ILogger log, TimeProvider time) : IStorageEvents
{
    /// <summary>The interval between progress lines while a shard opens.</summary>
    private static readonly TimeSpan OpeningInterval = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, (long Since, long Reported)> _openings = new(StringComparer.Ordinal);

    public void Opening(in OpeningProgress progress)
    {
        long now = time.GetTimestamp();
        if (progress is { Phase: OpeningPhase.Reading, BytesDone: 0 }) _openings.TryRemove(progress.Folder, out _);
        var (since, loggedAt) = _openings.GetOrAdd(progress.Folder, (now, now));
        bool slow = loggedAt != since || time.GetElapsedTime(since, now) >= OpeningInterval;
        if (progress.Phase == OpeningPhase.Open)
        {
            _openings.TryRemove(progress.Folder, out _);
            if (slow)
                log.LogInformation("shard {Shard}: open after {Seconds:F1} s, {Bytes} bytes in {Folder}",
                    ShardId.TextOf(progress.Shard), time.GetElapsedTime(since, now).TotalSeconds, progress.BytesTotal, progress.Folder);
            return;
        }

        if (time.GetElapsedTime(loggedAt, now) < OpeningInterval) return;
        _openings[progress.Folder] = (since, now);
        log.LogInformation(
            "shard {Shard}: opening, {Phase}, {Done} of {Total} bytes in {Folder}", ShardId.TextOf(progress.Shard), progress.Phase,
            progress.BytesDone, progress.BytesTotal, progress.Folder);
    }

    public void TornTailTruncated(int shard, string path, long offset, Lsn firstLost, string reason) =>
        log.LogWarning("shard {Shard}: truncated the torn tail of {Path} at offset {Offset} (from LSN {Lsn}; {Reason}): "
            + "it was never fully synced",
            ShardId.TextOf(shard), path, offset, firstLost.Value, reason);

    public void SuffixTruncated(int shard, Lsn keep, Lsn last, string tailPath) =>
        log.LogWarning("shard {Shard}: truncated uncommitted records {First} to {Last}, which conflict with the leader's log; "
            + "saved in {Path} (view with `cluster wal dump FILE --records`)",
            ShardId.TextOf(shard), keep.Value + 1, last.Value, tailPath);

    public void SuffixTruncatedUnsaved(int shard, string folder, Lsn keep, Lsn last, string reason) =>
        log.LogWarning("shard {Shard}: truncated uncommitted records {First} to {Last} in {Folder}, which conflict with the leader's log; "
            + "they could not be saved ({Reason})",
            ShardId.TextOf(shard), keep.Value + 1, last.Value, folder, reason);

    public void SharedWalFailed(Exception cause) =>
        log.LogWarning("the shared WAL has failed, so each shard syncs its own log for a while: {Cause}", cause.Message);

    public void SharedWalIncomplete(string path, bool isDamaged)
    {
        if (isDamaged) log.LogWarning("found damage in {Path}: check this disk", path);
        else log.LogWarning("truncated the torn tail of {Path}: it was never fully synced", path);
    }

    public void AcknowledgedMayBeMissing(int shard, string folder, Lsn last) =>
        log.LogError(
            "shard {Shard}: {Folder} was repaired, or was written with fsync = interval or os and the machine went down, "
            + "or the shared WAL was damaged or missing after that: "
            + "this replica may have lost acknowledged writes after LSN {Lsn}. "
            + "It does not vote or count toward a quorum until a leader readmits it. A sole voter continues with the data it has. "
            + "If no majority of intact replicas remains, run `cluster repair --shard {Argument} --accept-loss` "
            + "(docs/operations/repair.md)",
            ShardId.TextOf(shard), folder, last.Value, ShardId.TextOf(shard));

    public void UnsyncedRecordsCopied(int shard, Lsn first, Lsn last) =>
        log.LogInformation("shard {Shard}: rewrote and synced records {First} to {Last} after an unclean shutdown",
            ShardId.TextOf(shard), first.Value, last.Value);

    public void LogPinRevoked(int shard, Lsn after, long bytesHeld) =>
        log.LogWarning("shard {Shard}: released the log from LSN {First} ({Bytes} bytes) that a snapshot or stream retained; "
            + "its reader needs a new snapshot",
            ShardId.TextOf(shard), after.Value + 1, bytesHeld);

    public void Merged(int shard, Lsn through, long replacedBytes, long writtenBytes) =>
        log.LogDebug(
            "shard {Shard}: merged {Replaced} bytes into {Written}, through LSN {Lsn}", ShardId.TextOf(shard), replacedBytes, writtenBytes,
            through.Value);

    public void MergeFailed(int shard, Exception cause) =>
        log.LogError(cause, "shard {Shard}: merging has failed. The shard still serves, but its disk will fill up: "
            + "fix the cause. After a disk error or a lack of memory merging resumes by itself; otherwise restart the node",
            ShardId.TextOf(shard));

    public void DamagedFileRewritten(string path) =>
        log.LogWarning("found damage in {Path}, which is written again: check this disk", path);

    public void ScrubFailed(string path, Exception cause) => log.LogWarning(cause, "the scrub could not check {Path}", path);

    public void SpaceLow(string folder, long freeBytes) =>
        log.LogError("{Folder}: the disk is nearly full, {FreeBytes} bytes are free. Leaderships move to nodes with free space; "
            + "if there is none, client writes are rejected. Reads continue. Free some space or enlarge the disk: "
            + "*.damaged-*, *.evidence-* and cut-*.tail in this folder may be deleted",
            folder, freeBytes);

    public void SpaceRecovered(string folder, long freeBytes) =>
        log.LogInformation("{Folder}: {FreeBytes} bytes are free; client writes resume", folder, freeBytes);
}
