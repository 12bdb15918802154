namespace Cluster.Server.Redis;

/// <summary>What CLIENT LIST shows of a connection. Other threads read it without a lock, so the figures may not add up.</summary>
/// <param name="Queued">Commands since MULTI; -1 outside a transaction.</param>
internal readonly record struct ConnectionUsage(
    long IdleSeconds, int Queued, long QueuedBytes, int InputBytes, int InputCapacity, long ArgumentBytes, long Rounds, long RoundBytes);

internal sealed partial class RespConnection
{
    private long _readAt = Environment.TickCount64;

    public ConnectionUsage Usage()
    {
        var open = _commands.Transaction is { IsOpen: true } transaction ? transaction : null;
        return new ConnectionUsage(
            IdleSeconds: (Environment.TickCount64 - _readAt) / 1000,
            Queued: open?.Count ?? -1,
            QueuedBytes: open?.HeldBytes ?? 0,
            InputBytes: Math.Max(0, _received.Length),
            InputCapacity: _received.Capacity,
            ArgumentBytes: _parser.HeldBytes,
            Rounds: Math.Max(0, _tail - _head),
            RoundBytes: Math.Max(0, _lane.HeldBytes - _inputBytes));
    }
}
