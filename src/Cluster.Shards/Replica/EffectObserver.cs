namespace Cluster.Shards.Replica;

internal delegate void EffectObserver(in Effect effect);
