namespace Cluster.Storage.Slots;

/// <summary>
/// A shard's committed slot table and the tables that its uncommitted records produce. A commit promotes them; a truncation drops them. One
/// owner; any thread may read <see cref="Committed"/> and <see cref="Floor"/>.
/// Invariants:
/// H1 <see cref="Floor"/> never exceeds the restart LSN of a committed slot, or of one that a pending record creates. A creation takes
///   effect on append. An advance, drop or invalidation frees log only on commit.
/// H2 After a crash the tables are rebuilt from the manifest and the log, so the floor of a reopened replica is not above any floor that it
///   used for a release.
/// </summary>
internal sealed class ReplicationSlotHistory(ReplicationSlotTable committed)
{
    /// <summary>The table after each uncommitted slot record.</summary>
    private readonly List<(Lsn Lsn, ReplicationSlotTable Table)> _pending = [];
    private volatile ReplicationSlotTable _committed = committed;
    private long _floor = committed.Floor.Value;

    public ReplicationSlotTable Committed => _committed;

    /// <summary>The table including pending records, to which the next record applies. Owner only.</summary>
    public ReplicationSlotTable Newest => _pending.Count > 0 ? _pending[^1].Table : _committed;

    public bool HasPending => _pending.Count > 0;

    /// <summary>Records from here on must stay in the log.</summary>
    public Lsn Floor => new(Volatile.Read(ref _floor));

    public void Appended(Lsn lsn, long timestamp, ReadOnlySpan<byte> payload)
    {
        var table = Newest.Apply(lsn, timestamp, payload);
        if (table == Newest)
            return; // already included in the manifest's table (ReplicationSlotTable.K3)
        _pending.Add((lsn, table));
        Refloor();
    }

    public void CommitThrough(Lsn commit)
    {
        var count = 0;
        while (count < _pending.Count && _pending[count].Lsn <= commit)
            _committed = _pending[count++].Table;
        if (count == 0)
            return;
        _pending.RemoveRange(0, count);
        Refloor();
    }

    public void TruncateAfter(Lsn keep)
    {
        var count = _pending.Count;
        while (count > 0 && _pending[count - 1].Lsn > keep)
            count--;
        if (count == _pending.Count)
            return;
        _pending.RemoveRange(count, _pending.Count - count);
        Refloor();
    }

    private void Refloor()
    {
        var floor = _committed.Floor;
        foreach (var (_, table) in _pending)
            floor = Lsn.Min(floor, table.Floor);
        Volatile.Write(ref _floor, floor.Value);
    }
}
