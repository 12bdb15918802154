namespace Cluster.Server.Redis;

/// <summary>What CLIENT LIST shows of a connection. Other threads read it without a lock, so the figures may not add up.</summary>
/// <param name="Queued">Commands since MULTI; -1 outside a transaction.</param>
internal readonly record struct ConnectionUsage(
    long IdleSeconds, int Queued, long QueuedBytes, int InputBytes, int InputCapacity, long ArgumentBytes, long Rounds, long RoundBytes);
