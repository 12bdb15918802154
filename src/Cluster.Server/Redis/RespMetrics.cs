using Cluster.Platform.Diagnostics;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis;

/// <summary>Client counters since the process started. Updated once per round, not per command.</summary>
internal sealed class RespMetrics
{
    private long _connections;
    private long _commands;
    private long _rounds;
    private long _protocolErrors;
    private long _refusedBatches;
    private long _rejectedConnections;
    private long _evictedClients;
    private long _bytesIn;
    private long _bytesOut;
    private volatile Dictionary<string, long> _atReset = [];

    public long Connections => Volatile.Read(ref _connections);

    public long Commands => Volatile.Read(ref _commands);

    public long Rounds => Volatile.Read(ref _rounds);

    public long ProtocolErrors => Volatile.Read(ref _protocolErrors);

    /// <summary>Batches rejected because the shard's queue was full or it had no actor.</summary>
    public long RefusedBatches => Volatile.Read(ref _refusedBatches);

    public long RejectedConnections => Volatile.Read(ref _rejectedConnections);

    public long EvictedClients => Volatile.Read(ref _evictedClients);

    public long BytesIn => Volatile.Read(ref _bytesIn);

    public long BytesOut => Volatile.Read(ref _bytesOut);

    /// <summary>Each command counts with the duration of its round: their replies leave together.</summary>
    internal DurationHistogram CommandDurations { get; } = DurationHistogram.ForLatencies();

    internal FailedWrites FailedWrites { get; } = new();

    /// <summary>The counters under their names in INFO, since the last CONFIG RESETSTAT.</summary>
    internal IEnumerable<(string Name, long Value)> Statistics() =>
        Totals().Select(total => (total.Name, total.Value - _atReset.GetValueOrDefault(total.Name)));

    internal void ResetStatistics() => _atReset = Totals().ToDictionary();

    internal void ConnectionOpened() => Interlocked.Increment(ref _connections);

    internal void RoundTaken(int commands)
    {
        Interlocked.Increment(ref _rounds);
        Interlocked.Add(ref _commands, commands);
    }

    internal void ConnectionRejected() => Interlocked.Increment(ref _rejectedConnections);

    internal void ClientEvicted() => Interlocked.Increment(ref _evictedClients);

    internal void ProtocolError() => Interlocked.Increment(ref _protocolErrors);

    internal void BatchRefused() => Interlocked.Increment(ref _refusedBatches);

    internal void Received(long bytes) => Interlocked.Add(ref _bytesIn, bytes);

    internal void Sent(long bytes) => Interlocked.Add(ref _bytesOut, bytes);

    private (string Name, long Value)[] Totals() =>
    [
        ("total_connections_received", Connections),
        ("rejected_connections", RejectedConnections),
        ("evicted_clients", EvictedClients),
        ("total_commands_processed", Commands),
        ("total_net_input_bytes", BytesIn),
        ("total_net_output_bytes", BytesOut),
    ];
}
