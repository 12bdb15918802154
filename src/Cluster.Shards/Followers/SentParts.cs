using Cluster.Storage.Log.Reading;

namespace Cluster.Shards.Followers;

/// <summary>
/// Keeps a record in memory while it is sent in parts. The log's buffer drops a large record once it is flushed, so each part would
/// otherwise read and check the whole record again.
/// </summary>
internal sealed class SentParts
{
    /// <summary>Held no longer than this for a replica that does not ask for more.</summary>
    private const long IdleMicros = 5_000_000;

    private readonly Dictionary<Guid, (SharedSlice Slice, long UsedAt)> _held = [];

    public int Count => _held.Count;

    /// <summary>The next record, if it is being sent to any replica. The caller gets a reference to it.</summary>
    public SharedSlice? Find(Lsn after)
    {
        foreach (var (slice, _) in _held.Values)
        {
            if (slice.Slice.First != after.Next) continue;
            slice.AddReference();
            return slice;
        }

        return null;
    }

    /// <summary>Another part of it goes to that replica, and more will follow.</summary>
    public void Hold(Guid replica, SharedSlice slice, long now)
    {
        slice.AddReference();
        Drop(replica);
        _held[replica] = (slice, now);
    }

    public void Drop(Guid replica)
    {
        if (_held.Remove(replica, out var held)) held.Slice.Release();
    }

    public void Tick(long now)
    {
        foreach (var (replica, held) in _held)
            if (now - held.UsedAt > IdleMicros) Drop(replica);
    }

    public void Clear()
    {
        foreach (var (slice, _) in _held.Values) slice.Release();
        _held.Clear();
    }
}

/// <summary>A slice of the log that several parts of its first record are copied from. Thread-safe.</summary>
internal sealed class SharedSlice(LogSlice slice)
{
    private int _references = 1;

    public LogSlice Slice => slice;

    public void AddReference() => Interlocked.Increment(ref _references);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0) slice.Dispose();
    }
}
