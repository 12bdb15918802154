using Cluster.Storage.Archive.Upload;

namespace Cluster.Actors.Archive;

/// <summary>When this process has verified the archived contents of each shard, and which are due. Thread-safe.</summary>
/// <param name="interval">With zero, contents are verified only on request.</param>
internal sealed class ContentChecks(TimeSpan interval)
{
    private readonly Dictionary<int, long> _verifiedAt = [];
    private long _wantedAt;

    /// <summary>Makes every shard due once.</summary>
    /// <param name="time">µs since 1970, as all times here.</param>
    public void Want(long time)
    {
        lock (_verifiedAt) _wantedAt = time;
    }

    public List<int> Due(IEnumerable<ShardArchiveStatus> led, long time)
    {
        lock (_verifiedAt)
            return [.. led.Where(shard => shard.State == ShardArchiveState.Archiving && IsDue(shard.Shard)).Select(shard => shard.Shard)];

        bool IsDue(int shard) => _verifiedAt.GetValueOrDefault(shard) is var at && (at < Math.Min(_wantedAt, time)
            || (interval > TimeSpan.Zero && Math.Abs(time - at) >= interval.TotalMicroseconds));
    }

    public void Verified(IEnumerable<int> shards, long time)
    {
        lock (_verifiedAt)
            foreach (int shard in shards) _verifiedAt[shard] = time;
    }

    /// <summary>The oldest verification of these shards; null if one has had none.</summary>
    public long? OldestOf(IEnumerable<ShardArchiveStatus> led)
    {
        lock (_verifiedAt) return led.Min(shard => (long?)_verifiedAt.GetValueOrDefault(shard.Shard)) is > 0 and var at ? at : null;
    }
}
