using Cluster.Storage;
using Cluster.Storage.Log;

namespace Cluster.Actors.Shards;

/// <summary>
/// Records that go to replicas part by part, each held from its first part to its last. The log's buffer lets go of a large record as soon as it is flushed, and every
/// part would have to be found by reading, and checking, the whole record from the disk again. Owned by the shard's actor.
/// </summary>
internal sealed class SentParts
{
    /// <summary>Held no longer than this for a replica that does not ask for more.</summary>
    private const long IdleMicros = 5_000_000;

    private readonly Dictionary<Guid, (SharedSlice Slice, long UsedAt)> _held = [];

    public int Count => _held.Count;

    /// <summary>The record behind <paramref name="after"/>, if it is on its way to any replica; with a reference for the caller.</summary>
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

    /// <summary>The replica needs its record no more.</summary>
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

/// <summary>A slice of the log that several parts of its first record are copied from. Any thread.</summary>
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
