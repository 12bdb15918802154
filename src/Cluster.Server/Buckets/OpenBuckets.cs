using Cluster.Commands.Collections;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Buckets;

/// <summary>
/// Bounds the buckets that hold files and memory on this node. Thread-safe.
/// Invariants:
///   I1 a bucket is not closed while a request uses it;
///   I2 a bucket keeps its place until it is closed, so two objects never share a folder.
/// </summary>
/// <param name="patience">How long a request waits for a bucket to close, which first finishes its work.</param>
internal sealed class OpenBuckets(int capacity, Func<string, ClusterBucket> create, TimeSpan patience)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _entries = [];

    public List<(string Name, ClusterBucket Bucket)> All
    {
        get
        {
            lock (_gate) return [.. _entries.Values.Select(entry => (entry.Name, entry.Bucket))];
        }
    }

    /// <summary>Closes the least recently used bucket if there is no room.</summary>
    public async Task UseAsync(string name, Func<ClusterBucket, Task> use, CancellationToken cancellation)
    {
        Entry? entry;
        while ((entry = TryEnter(name, out var room)) is null)
        {
            await room.WaitAsync(patience, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!room.IsCompleted) throw new PageLogException(PageLogProblem.Unavailable, "this node is still closing a bucket's copy");
            await room.ConfigureAwait(false);
        }

        try
        {
            await use(entry.Bucket).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate) (entry.Users, entry.UsedAt) = (entry.Users - 1, Environment.TickCount64);
        }
    }

    public void CloseIdle(long millis)
    {
        lock (_gate)
        {
            foreach (var entry in _entries.Values)
                if (entry.IdleMillis > millis && !entry.Bucket.IsBusy) _ = CloseAsync(entry);
        }
    }

    /// <summary>For the node's stop. Requests that are still running fail.</summary>
    public Task CloseAllAsync()
    {
        lock (_gate) return Task.WhenAll(_entries.Values.Select(CloseAsync));
    }

    private Entry? TryEnter(string name, out Task room)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(name, out var entry) && _entries.Count < capacity) _entries[name] = entry = new(name, create(name));
            if (entry is { Closing: null })
            {
                (entry.Users, room) = (entry.Users + 1, Task.CompletedTask);
                return entry;
            }

            entry ??= _entries.Values.Where(other => other.Users == 0) // I1
                .MinBy(other => (other.Closing is not null || other.Bucket.IsBusy, other.UsedAt));
            room = CloseAsync(
                entry ?? throw new PageLogException(PageLogProblem.Unavailable, $"this node is already serving {capacity} other buckets"));
            return null;
        }
    }

    private Task CloseAsync(Entry entry) => entry.Closing ??= Task.Run(async () =>
    {
        try
        {
            await entry.Bucket.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            lock (_gate) _entries.Remove(entry.Name); // I2
        }
    });

    private sealed record Entry(string Name, ClusterBucket Bucket)
    {
        public int Users { get; set; }

        public long UsedAt { get; set; }

        public Task? Closing { get; set; }

        public long IdleMillis => Users > 0 ? 0 : Environment.TickCount64 - UsedAt;
    }
}
