using Cluster.Platform.Memory;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>A set that forgets its older half when it is full. One caller at a time.</summary>
internal sealed class RecentSet<T>
{
    private HashSet<T> _newer = [], _older = [];

    public bool Contains(T item) => _newer.Contains(item) || _older.Contains(item);

    /// <summary>False if it has the item already.</summary>
    public bool Add(T item)
    {
        if (_newer.Count >= MemoryBudget.Scale(1 << 16)) (_older, _newer) = (_newer, []);
        return !_older.Contains(item) && _newer.Add(item);
    }

    public void Remove(T item)
    {
        _newer.Remove(item);
        _older.Remove(item);
    }
}
