using Cluster.Commands.Collections;
using Cluster.Shards.Execution.Blocking;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// Tracks changes to watched keys during one leadership. Clients never report the end of a watch, so entries last one to two minutes, in
/// two generations of at most 65,536 keys. An unknown key counts as changed, so a late EXEC aborts. Owned by the shard's actor.
/// Keys are known by <see cref="DatabaseTable.IdOf(in KeyHash)"/>, so watches and waiters stay with their database when its space changes.
/// Invariant: an entry has the latest change of its key after its <see cref="Entry.Since"/>.
/// </summary>
internal sealed class WatchedKeys(DatabaseTable databases)
{
    private const int GenerationKeysMax = 64 * 1024;
    private const long GenerationMicros = 60_000_000;

    private Dictionary<KeyHash, Entry> _newer = [];
    private Dictionary<KeyHash, Entry> _older = [];
    private readonly Lsn[] _allChanged = new Lsn[DatabaseTable.CountMax];
    private long _rotatedAt;

    /// <param name="AbsentSince">The key has not existed from there on, so a flush has not changed it. Null: it may exist.</param>
    private readonly record struct Entry(Lsn Since, Lsn Changed, Lsn? AbsentSince);

    /// <summary>Blocked clients watch keys too, so every change is passed on to them. Null while the replica does not lead.</summary>
    public WaitLines? Lines { get; set; }

    /// <summary>Nothing is watched, so changes need not be reported.</summary>
    public bool IsEmpty => _newer.Count == 0 && _older.Count == 0 && Lines is not { HasKeys: true };

    /// <param name="position">No record after it has changed the key so far.</param>
    public void Watch(in KeyHash key, Lsn position, bool exists)
    {
        if (_newer.TryGetValue(key, out var entry))
        {
            if (!exists) _newer[key] = entry with { AbsentSince = entry.AbsentSince ?? position };
            return;
        }

        if (_newer.Count >= GenerationKeysMax) Rotate();
        _newer.Add(key, new Entry(position, Lsn.None, exists ? null : position));
    }

    public void Changed(in KeyHash stored, Lsn lsn)
    {
        var key = databases.IdOf(stored);
        Lines?.Changed(key);
        if (_newer.TryGetValue(key, out var newer)) _newer[key] = newer with { Changed = Lsn.Max(newer.Changed, lsn), AbsentSince = null };
        if (_older.TryGetValue(key, out var older)) _older[key] = older with { Changed = Lsn.Max(older.Changed, lsn), AbsentSince = null };
    }

    public void AllChanged(Lsn lsn)
    {
        Lines?.AllChanged();
        Array.Fill(_allChanged, lsn);
    }

    public void Flushed(int database, Lsn lsn)
    {
        Lines?.AllChanged(database);
        _allChanged[database] = lsn;
    }

    /// <summary>A swap also changes the missing keys that it brings.</summary>
    public void Swapped(int database, Lsn lsn)
    {
        Flushed(database, lsn);
        foreach (var key in _newer.Keys.Concat(_older.Keys))
            if (key.Space == database && !key.IsHidden && databases.Find(key).Found) Changed(key.InSpace(databases.SpaceOf(database)), lsn);
    }

    /// <summary>Whether the key is known to be unchanged since that LSN of this leadership.</summary>
    public bool IsUnchanged(in KeyHash key, Lsn since) => IsUnchanged(_newer, key, since) || IsUnchanged(_older, key, since);

    /// <summary>Forgets what is old. Monotonic µs.</summary>
    public void Tick(long now)
    {
        if (now - _rotatedAt < GenerationMicros) return;
        _rotatedAt = now;
        if (!IsEmpty) Rotate();
    }

    public void Clear()
    {
        _newer.Clear();
        _older.Clear();
        Array.Clear(_allChanged);
    }

    private bool IsUnchanged(Dictionary<KeyHash, Entry> generation, in KeyHash key, Lsn since) =>
        generation.TryGetValue(key, out var entry) && entry.Since <= since && entry.Changed <= since
        && (_allChanged[key.Space] <= since || entry.AbsentSince <= since || key.IsSystem);

    private void Rotate()
    {
        (_older, _newer) = (_newer, _older);
        _newer.Clear();
    }
}
