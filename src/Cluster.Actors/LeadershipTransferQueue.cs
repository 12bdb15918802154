namespace Cluster.Actors;

/// <summary>
/// Paces a stopping node's leadership transfers. A shard's writes pause until its new leader commits. That takes a few syncs on two nodes,
/// and these queue up if many shards elect at once. Shards that wait their turn keep serving.
/// Invariant: at most <see cref="AtOnce"/> transfers are in progress, not counting <see cref="Overdue"/> ones.
/// </summary>
internal sealed class LeadershipTransferQueue
{
    /// <summary>
    /// Bounds the total time for any shard count: this many rounds of <see cref="Patience"/> fit in the shutdown timeout.
    /// </summary>
    public const int RoundsMax = 32;

    /// <summary>How long the next transfers wait for the current ones.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(100);

    private readonly Queue<int> _waiting;
    private int _underWay;
    private int _overdue;

    public LeadershipTransferQueue(IEnumerable<int> shards)
    {
        _waiting = new Queue<int>(shards);
        AtOnce = Math.Max(1, (_waiting.Count + RoundsMax - 1) / RoundsMax);
    }

    public int AtOnce { get; }

    /// <summary>Every transfer has succeeded or failed.</summary>
    public bool IsDone => _waiting.Count + _underWay == 0;

    /// <summary>Takes the next shard to transfer, if one may start now.</summary>
    public bool TryStart(out int shard)
    {
        shard = 0;
        if (_underWay - _overdue >= AtOnce || !_waiting.TryDequeue(out shard)) return false;
        _underWay++;
        return true;
    }

    /// <summary>Records the end of one transfer.</summary>
    public void Ended()
    {
        _underWay--;
        _overdue = Math.Min(_overdue, _underWay);
    }

    /// <summary>Stops counting the current transfers against the limit, because they are taking too long.</summary>
    public void Overdue() => _overdue = _underWay;
}
