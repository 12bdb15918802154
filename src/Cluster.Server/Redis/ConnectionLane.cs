using Cluster.Shards.Threads;

namespace Cluster.Server.Redis;

/// <summary>State shared by one connection's rounds. Shards identify the connection by this object. Thread-safe.</summary>
internal sealed class ConnectionLane(ClientGuard? guard, WorkLoop? loop = null)
{
    /// <summary>The node's counter changes in steps of 64 KiB, so small commands never touch it.</summary>
    private const long StepMask = ~0xFFFFL;

    private long _heldBytes;
    private volatile bool _hasChainEnded;

    /// <summary>Wakes the connection's writer.</summary>
    public AsyncSignal Completed { get; } = new(loop);

    /// <summary>A shard has stopped evaluating the connection's batches. No round begins until all earlier ones are written.</summary>
    public bool HasChainEnded { get => _hasChainEnded; set => _hasChainEnded = value; }

    public long HeldBytes => Volatile.Read(ref _heldBytes);

    public void EndTurn(LinkedListNode<InputTurns.Turn>? turn) => guard!.Turns.End(ref turn);

    public void Charge(long bytes)
    {
        if (bytes == 0) return;
        long after = Interlocked.Add(ref _heldBytes, bytes);
        long steps = (after & StepMask) - ((after - bytes) & StepMask);
        if (steps != 0) guard?.Charge(steps);
    }
}
