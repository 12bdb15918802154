namespace Cluster.Sqlite.Client;

/// <summary>The newest position that this process has written or seen. No read may show an older one. Any thread.</summary>
internal sealed class ReadFloor
{
    private readonly Lock _lock = new();
    private Position? _position;
    private long _confirmedAt;
    private long _doubtedAt;

    public Position? Newest => Volatile.Read(ref _position);

    /// <summary>The writer may have a commit of this process that is not in the log yet.</summary>
    public bool IsInDoubt => Volatile.Read(ref _confirmedAt) <= Volatile.Read(ref _doubtedAt);

    /// <summary>Null unless it covers all commits of others that are older than this.</summary>
    public Position? Within(TimeSpan age)
    {
        lock (_lock) return _confirmedAt > _doubtedAt && TimeProvider.System.GetElapsedTime(_confirmedAt) < age ? _position : null;
    }

    public void Raise(Position seen)
    {
        lock (_lock)
        {
            // Ids have no order, so this may be a late reply of a deleted database.
            if (seen.DatabaseId != _position?.DatabaseId) Doubt();
            else if (seen.Txid <= _position.Txid) return;
            _position = seen;
        }
    }

    /// <summary>The writer's position was asked for at that timestamp, and the floor has been raised to it.</summary>
    public void Confirm(long askedAt)
    {
        lock (_lock) _confirmedAt = Math.Max(_confirmedAt, askedAt);
    }

    /// <summary>This process may have changed the database without learning the position.</summary>
    public void Doubt()
    {
        lock (_lock) _doubtedAt = TimeProvider.System.GetTimestamp();
    }
}
