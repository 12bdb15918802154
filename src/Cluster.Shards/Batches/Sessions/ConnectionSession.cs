using System.Collections.Concurrent;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// Makes the commands of one connection repeatable (R11). It has a <see cref="SessionLine"/> for each shard that it uses.
/// Different shards may use it concurrently.
/// </summary>
internal sealed class ConnectionSession
{
    private readonly Lock _growing = new();
    private SessionLine?[] _lines = [];
    private ConcurrentDictionary<int, int>? _deferredChains;
    private int _waiting;

    /// <summary>A batch waits for the reply to an earlier one (C76). Any thread.</summary>
    public bool HasWaiting => Volatile.Read(ref _waiting) > 0;

    /// <summary>A simulation's source of session ids.</summary>
    internal Random? Random { get; init; }

    /// <summary>Whether the id is that of its session towards the shard. Any thread.</summary>
    public bool Is(int shard, Guid id) => Find(shard)?.Has(id) == true;

    /// <summary>Allocates at the first call only.</summary>
    internal SessionLine LineTo(ShardQueue queue) => Find(queue.Shard) ?? Begin(queue);

    internal void CountWaiting(int change) => Interlocked.Add(ref _waiting, change);

    /// <summary>The shard's leader has deferred a command of that chain. The next leader will not know of it.</summary>
    internal void NoteDeferred(int shard, int chain) => LazyInitializer.EnsureInitialized(ref _deferredChains)[shard] = chain;

    internal bool HasDeferred(int shard, int chain) =>
        Volatile.Read(ref _deferredChains) is { } chains && chains.TryGetValue(shard, out int deferred) && deferred == chain;

    private SessionLine? Find(int shard)
    {
        var lines = Volatile.Read(ref _lines);
        return shard < lines.Length ? lines[shard] : null;
    }

    private SessionLine Begin(ShardQueue queue)
    {
        var begun = new SessionLine(this, queue);
        lock (_growing)
        {
            var lines = _lines;
            if (queue.Shard >= lines.Length)
            {
                Array.Resize(ref lines, Math.Max(queue.Shard + 1, lines.Length * 2));
                Volatile.Write(ref _lines, lines);
            }

            lines[queue.Shard] = begun;
        }

        return begun;
    }
}
