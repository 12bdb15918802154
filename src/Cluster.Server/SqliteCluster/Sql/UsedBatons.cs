namespace Cluster.Node.SqliteCluster;

/// <summary>
/// The resting batons that this writer has seen last. A client that shows one again has missed a reply, and would repeat a write or
/// continue outside its transaction. Thread-safe.
/// </summary>
internal sealed class UsedBatons
{
    private readonly Lock _gate = new();
    private HashSet<long> _newer = [], _older = [];

    public bool TryAdd(long id)
    {
        lock (_gate)
        {
            if (_newer.Count >= MemoryBudget.Scale(1 << 16)) (_older, _newer) = (_newer, []);
            return !_older.Contains(id) && _newer.Add(id);
        }
    }

    /// <summary>For a call that has changed nothing, and is made again.</summary>
    public void Remove(long id)
    {
        lock (_gate) _ = _newer.Remove(id) || _older.Remove(id);
    }
}
