using Cluster.Storage.Keys;

namespace Cluster.Actors.Moves;

/// <summary>The writes of a move to its children.</summary>
internal interface IChildWrites
{
    void Put(int child, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0, byte tag = 0);

    void Delete(int child, ReadOnlySpan<byte> key);
}

/// <summary>Where a parent's system keys go. One instance sees all puts and deletes of one attempt, in order for each key.</summary>
/// <param name="map">With the move under way.</param>
internal sealed class SystemKeyMove(ShardMap map, IChildWrites to)
{
    /// <summary>The hash slot in database 0 that a system key follows. Null for one of which each shard has its own.</summary>
    public static int? SlotOf(ReadOnlySpan<byte> key) => null;

    public void Change(int parent, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isPut)
    {
        if (SlotOf(key) is { } slot) Send(map.Finished.ShardOf(0, slot), key, value, isPut);
        else if (parent == map.Parents[0] && key[SystemKeys.Prefix.Length..].StartsWith("sc/"u8))
            foreach (int child in map.Children) Send(child, key, value, isPut);
    }

    private void Send(int child, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isPut)
    {
        if (isPut) to.Put(child, key, value);
        else to.Delete(child, key);
    }
}
