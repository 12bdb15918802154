using System.Collections.Concurrent;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// Makes the writes of one connection repeatable (R11). It has one session per shard, and each batch with writes takes the next sequence
/// number.
/// Invariants:
/// I1 A batch gets its sequence number when the shard takes it from the queue, so the numbers follow the order of submission.
/// I2 A session and a sequence number identify one batch under any leader. It is evaluated once or found by its records.
/// I3 A read is not evaluated again after a later write of its connection was answered, because it would see that write.
/// Different shards may use it concurrently.
/// </summary>
internal sealed class ConnectionSession
{
    private readonly Lock _growing = new();
    private Towards?[] _shards = [];
    private ConcurrentDictionary<int, int>? _deferredChains;

    private sealed class Towards(Guid id)
    {
        public readonly Guid Id = id;
        public long Sequence;
        public long Answered;
    }

    /// <summary>A simulation's source of session ids.</summary>
    internal Random? Random { get; init; }

    internal DispatchOrder Dispatches { get; } = new();

    /// <summary>Whether the id is that of its session towards the shard. Any thread.</summary>
    public bool Is(int shard, Guid id) => Find(shard)?.Id == id;

    /// <summary>The next write towards a shard. Allocates at the first one only.</summary>
    internal SessionStamp Next(int shard, HybridClock clock)
    {
        var towards = Find(shard) ?? Begin(shard, clock);
        return new SessionStamp(towards.Id, ++towards.Sequence);
    }

    /// <summary>The newest write towards a shard; 0: there was none.</summary>
    internal long NewestOf(int shard) => Find(shard)?.Sequence ?? 0;

    /// <summary>The newest write to a shard whose outcome was returned.</summary>
    internal long AnsweredOf(int shard) => Find(shard) is { } towards ? Volatile.Read(ref towards.Answered) : 0;

    /// <summary>Any thread.</summary>
    internal void NoteAnswered(int shard, long sequence)
    {
        if (Find(shard) is { } towards && sequence > Volatile.Read(ref towards.Answered)) Volatile.Write(ref towards.Answered, sequence);
    }

    /// <summary>The shard's leader has deferred a command of that chain. The next leader will not know of it.</summary>
    internal void NoteDeferred(int shard, int chain) => LazyInitializer.EnsureInitialized(ref _deferredChains)[shard] = chain;

    internal bool HasDeferred(int shard, int chain) =>
        Volatile.Read(ref _deferredChains) is { } chains && chains.TryGetValue(shard, out int deferred) && deferred == chain;

    private Towards? Find(int shard)
    {
        var shards = Volatile.Read(ref _shards);
        return shard < shards.Length ? shards[shard] : null;
    }

    private Towards Begin(int shard, HybridClock clock)
    {
        var begun = new Towards(SessionIssuer.Create(clock, Random));
        lock (_growing)
        {
            var shards = _shards;
            if (shard >= shards.Length)
            {
                Array.Resize(ref shards, Math.Max(shard + 1, shards.Length * 2));
                Volatile.Write(ref _shards, shards);
            }

            shards[shard] = begun;
        }

        return begun;
    }
}
