using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Usage;

/// <summary>A committed key with its mark (<see cref="AccessClock"/>).</summary>
internal readonly record struct SampledKey(KeyHash Hash, ValueLocation Location, long ExpiresAt, uint Mark);
