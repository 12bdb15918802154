namespace Cluster.Storage.Integrity.Scrubbing;

/// <summary>The pace and the counters of the scrub, which all shards of a node share. Any thread.</summary>
/// <param name="interval">The pause between two passes over a shard.</param>
internal sealed class Scrub(TimeProvider time, long bytesPerSecond, TimeSpan interval)
{
    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private readonly Dictionary<string, Func<bool>> _nodeFiles = [];
    private TimeSpan _busyUntil;
    private TimeSpan _nodeFilesDue;
    private long _bytes;
    private long _passes;

    public TimeSpan Interval => interval;

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Completed passes over a shard.</summary>
    public long Passes => Interlocked.Read(ref _passes);

    /// <summary>Includes a file that belongs to no shard.</summary>
    /// <param name="rewriteIfDamaged">Blocks, and returns whether the file was damaged.</param>
    public void Include(string path, Func<bool> rewriteIfDamaged)
    {
        lock (_gate)
            _nodeFiles[path] = rewriteIfDamaged;
    }

    /// <summary>Counts bytes that were read, and returns the pause that keeps the node within its rate.</summary>
    internal TimeSpan Spend(long bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        lock (_gate)
        {
            var now = time.GetElapsedTime(_began);
            _busyUntil = (_busyUntil > now ? _busyUntil : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            return _busyUntil - now;
        }
    }

    /// <summary>Empty if another shard's pass has just taken them.</summary>
    internal KeyValuePair<string, Func<bool>>[] TakeNodeFiles()
    {
        lock (_gate)
        {
            var now = time.GetElapsedTime(_began);
            if (now < _nodeFilesDue)
                return [];
            _nodeFilesDue = now + ShardScrubber.PauseAfterDamage;
            return [.. _nodeFiles];
        }
    }

    internal void CountPass() => Interlocked.Increment(ref _passes);
}
