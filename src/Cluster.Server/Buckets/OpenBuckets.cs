using Cluster.Commands.Collections;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Buckets;

/// <summary>
/// Bounds the buckets that hold files and memory on this node. Thread-safe.
/// Invariants:
///   I1 a bucket is not closed while a request uses it;
///   I2 a bucket keeps its place until it is closed, so two objects never share a folder;
///   I3 a bucket in use has a ticket, and there are as many as places, so a request with a ticket finds one that is free or unused;
///   I4 the node's lists of names need no place, because a request that has one may need them.
/// </summary>
/// <param name="patience">How long a request waits for a ticket, and for a bucket to close, which first finishes its work.</param>
internal sealed class OpenBuckets(int capacity, Func<string, ClusterBucket> create, TimeSpan patience)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _entries = [];
    private readonly SemaphoreSlim _tickets = new(capacity);

    public List<(string Name, ClusterBucket Bucket)> All
    {
        get
        {
            lock (_gate) return [.. _entries.Values.Select(entry => (entry.Name, entry.Bucket))];
        }
    }

    /// <summary>Closes the least recently used bucket if there is no room. While all are in use, requests wait in order.</summary>
    public async Task UseAsync(string name, Func<ClusterBucket, Task> use, CancellationToken cancellation)
    {
        var entry = TryJoin(name) ?? await EnterAsync(name, cancellation).ConfigureAwait(false);
        try
        {
            await use(entry.Bucket).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                entry.UsedAt = Environment.TickCount64;
                if (--entry.Users == 0 && !IsList(name)) _tickets.Release();
            }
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

    private static bool IsList(string name) => name.StartsWith('.');

    /// <summary>Null unless the bucket is in use, and so has its ticket.</summary>
    private Entry? TryJoin(string name)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(name) is not { Users: > 0, Closing: null } entry) return null;
            entry.Users++;
            return entry;
        }
    }

    private async Task<Entry> EnterAsync(string name, CancellationToken cancellation)
    {
        bool hasTicket = !IsList(name); // I4
        if (hasTicket && !await _tickets.WaitAsync(patience, cancellation).ConfigureAwait(false))
            throw new PageLogException(PageLogProblem.Unavailable, $"all {capacity} of cluster.buckets.max-open have stayed in use");
        try
        {
            while (true)
            {
                if (TryEnter(name, out var room, out bool isFirstUser) is { } entry)
                {
                    if (isFirstUser) hasTicket = false; // The bucket keeps it.
                    return entry;
                }

                await room.WaitAsync(patience, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!room.IsCompleted) throw new PageLogException(PageLogProblem.Unavailable, "this node is still closing a bucket's copy");
                await room.ConfigureAwait(false);
            }
        }
        finally
        {
            if (hasTicket) _tickets.Release();
        }
    }

    private Entry? TryEnter(string name, out Task room, out bool isFirstUser)
    {
        (room, isFirstUser) = (Task.CompletedTask, false);
        lock (_gate)
        {
            var placed = _entries.Values.Where(other => !IsList(other.Name));
            if (!_entries.TryGetValue(name, out var entry) && (IsList(name) || placed.Count() < capacity))
                _entries[name] = entry = new(name, create(name));
            if (entry is { Closing: null })
            {
                isFirstUser = ++entry.Users == 1;
                return entry;
            }

            entry ??= placed.Where(other => other.Users == 0) // I1, I3
                .MinBy(other => (other.Closing is not null || other.Bucket.IsBusy, other.UsedAt))!;
            room = CloseAsync(entry);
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
