namespace Cluster.Shards.Host;

internal delegate void EffectObserver(in Effect effect);
