using Cluster.Shards.Threads;

namespace Cluster.Shards.Batches.Routing;

/// <summary>The <see cref="WriteCombiner"/>s of a node, and the writes that they may take. Thread-safe.</summary>
internal sealed class WriteCombiners(ShardRouter router, TimeProvider time)
{
    private const int ArgumentBytesMax = 2048;

    /// <summary>Two for each shard, because a SET would end a run of data commands.</summary>
    private readonly WriteCombiner?[] _combiners = new WriteCombiner?[2 * ShardMap.NumbersMax];

    public CombinerCounters Counters { get; } = new();

    /// <summary>On false the caller submits the batch itself.</summary>
    /// <param name="batch">
    /// One combinable command. Its connection has no other batch in flight, and submits none until this one completes.
    /// </param>
    public bool TrySubmit(int shard, CommandBatch batch)
    {
        if (WorkLoop.Current is not { } loop || batch.Policy != WritePolicy.Quorum) return false;
        if (batch is not { Count: 1, Attempt.IsExplicit: false, Trace: null, ArgumentBytes: <= ArgumentBytesMax }) return false;
        bool isCall = batch[0].Kind == CommandKind.Call;
        if (!isCall && (batch[0].Kind != CommandKind.Set || (batch[0].Flags & CommandFlags.ReturnOld) != 0)) return false;
        ref var place = ref _combiners[2 * shard + (isCall ? 1 : 0)];
        if (place is null) Interlocked.CompareExchange(ref place, new WriteCombiner(router.QueueOf(shard), Counters, time), null);
        return place?.TryAdd(batch, loop) == true;
    }

    /// <summary>A combiner that is still filling a batch is posted to a loop, which submits it.</summary>
    internal void Forget(int shard) => _combiners.AsSpan(2 * shard, 2).Clear();
}
