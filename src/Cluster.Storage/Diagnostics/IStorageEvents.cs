using Cluster.Storage.Log.Recovery;

namespace Cluster.Storage.Diagnostics;

/// <summary>Events for the node's structured log, one call per event. Any thread.</summary>
internal interface IStorageEvents
{
    public static readonly IStorageEvents Silent = new SilentEvents();

    /// <summary>An unclean shutdown left a torn tail that was never fully synced. It was truncated.</summary>
    void TornTailTruncated(int shard, string path, long offset, Lsn firstLost, string reason);

    /// <summary>A diverged suffix was removed after it was saved to a file.</summary>
    void SuffixTruncated(int shard, Lsn keep, Lsn last, string tailPath);

    /// <summary>A diverged, uncommitted suffix was removed without being saved, because the disk was full or it was unreadable.</summary>
    void SuffixTruncatedUnsaved(int shard, string folder, Lsn keep, Lsn last, string reason)
    {
    }

    /// <summary>Records of unknown durability were copied into a new segment after an unclean shutdown.</summary>
    void UnsyncedRecordsCopied(int shard, Lsn first, Lsn last);

    /// <summary>
    /// Acknowledged records after <paramref name="last"/> may be lost: the machine rebooted without a clean shutdown, and the fsync
    /// mode was weak or the shared WAL is damaged. Reported on every open until the replica has a new incarnation.
    /// </summary>
    void AcknowledgedMayBeMissing(int shard, string folder, Lsn last)
    {
    }

    /// <summary>Recovery progress: reported at the start, every few megabytes and at the end, on the opening thread.</summary>
    void Opening(in OpeningProgress progress)
    {
    }

    /// <summary>Free space fell below the low watermark. Client writes are now rejected.</summary>
    void SpaceLow(string folder, long freeBytes)
    {
    }

    /// <summary>Client writes are accepted again.</summary>
    void SpaceRecovered(string folder, long freeBytes)
    {
    }

    /// <summary>
    /// A snapshot or stream exceeded its log retention limit. The pinned records may be released; their reader needs a snapshot.
    /// </summary>
    void LogPinRevoked(int shard, Lsn after, long bytesHeld)
    {
    }

    /// <summary>A file of the shared WAL could not be written or deleted. For a while, the logs of its lane sync themselves.</summary>
    void SharedWalFailed(Exception cause)
    {
    }

    /// <summary>An opening has found a file of the shared WAL damaged, or else its last round torn.</summary>
    void SharedWalIncomplete(string path, bool isDamaged)
    {
    }

    /// <summary>A merge completed.</summary>
    void Merged(int shard, Lsn through, long replacedBytes, long writtenBytes)
    {
    }

    /// <summary>Merging has failed. The shard still serves, but its disk usage grows. After a disk error it is retried.</summary>
    void MergeFailed(int shard, Exception cause)
    {
    }

    /// <summary>The scrub found a damaged hint or state file, which is written again.</summary>
    void DamagedFileRewritten(string path)
    {
    }

    /// <summary>The scrub could not check a file. Its next pass tries again.</summary>
    void ScrubFailed(string path, Exception cause)
    {
    }

    private sealed class SilentEvents : IStorageEvents
    {
        public void TornTailTruncated(int shard, string path, long offset, Lsn firstLost, string reason)
        {
        }

        public void SuffixTruncated(int shard, Lsn keep, Lsn last, string tailPath)
        {
        }

        public void UnsyncedRecordsCopied(int shard, Lsn first, Lsn last)
        {
        }
    }
}
