using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>Numbers that no client can predict, because they come from the store's keyed hash. A simulation repeats them.</summary>
internal sealed class SecretRandom(ShardStore store, long counter) : Random
{
    public override long NextInt64()
    {
        counter++;
        return (long)(store.HashOf(System.Runtime.InteropServices.MemoryMarshal.AsBytes([counter])).Low >> 1);
    }

    public override int Next() => (int)(NextInt64() % int.MaxValue);

    protected override double Sample() => (NextInt64() >> 10) / (double)(1L << 53);
}
