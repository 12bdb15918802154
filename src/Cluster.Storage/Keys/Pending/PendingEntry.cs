using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Pending;

internal enum PendingKind : byte
{
    Put,
    Delete,
    FlushKeys,
}

/// <summary>An uncommitted operation. Entries are identified by sequence numbers that start at 1; 0 means none.</summary>
internal struct PendingEntry
{
    public KeyHash Hash;
    public Lsn Lsn;
    public ValueLocation Location;

    /// <summary>The mark that RESTORE has asked for, or 0. See <see cref="AccessClock"/>.</summary>
    public uint Mark;

    /// <summary>The expiry time of a put in µs since 1970; 0 for never.</summary>
    public long ExpiresAt;

    /// <summary>The size of the record if this is its first entry, otherwise 0.</summary>
    public int RecordBytes;

    /// <summary>The previous entry of the same key, or the previous mark. If it is below the oldest entry, it has been committed.</summary>
    public long Older;

    /// <summary>The next key in the bucket. Only the newest entry of a key is in a bucket.</summary>
    public long NextInBucket;

    public PendingKind Kind;

    /// <summary>A newer entry of the same key exists.</summary>
    public bool Superseded;
}
