namespace Cluster.Storage.Keys.Usage;

/// <summary>A committed key with its mark (<see cref="AccessClock"/>).</summary>
internal readonly record struct SampledKey(KeyHash Hash, ValueLocation Location, long ExpiresAt, uint Mark);
