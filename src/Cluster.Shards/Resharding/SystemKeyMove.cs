using System.Text;
using Cluster.Commands.Import;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;

namespace Cluster.Shards.Resharding;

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
    private readonly CatalogMove _catalogs = new(map, to);

    /// <exception cref="MoveRefusedException">The key cannot move, or is of an unknown kind.</exception>
    public void Change(int parent, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isPut)
    {
        // Without a pin they are of a finished import, or of one that the missing token stops before its first key.
        if (ImportCommands.IsPage(key)) return;
        var name = key[SystemKeys.Prefix.Length..];
        if (SystemKeyHome.SlotOf(key) is { } slot)
        {
            if (!map[parent].Keys.Owns(0, slot)) throw Refused(parent, name, "belongs to another shard");
            Send(map.Finished.ShardOf(0, slot), key, value, isPut);
        }
        else if (key.SequenceEqual(PageLogFormat.CatalogKey)) _catalogs.Change(parent, value, isPut);
        else if (name.StartsWith("fn/"u8) || name.StartsWith("sc/"u8))
        {
            // The other shards may have copies from before feature level 8, which nothing reads.
            if (parent == map.First) Send(map.Finished.First, key, value, isPut);
        }
        else if (key.SequenceEqual(ImportCommands.Pin))
        {
            if (isPut) throw new MoveRefusedException("an import is unfinished: complete it, or end it with `cluster import --finish`");
        }
        else throw Refused(parent, name, "is of an unknown kind");
    }

    private static MoveRefusedException Refused(int parent, ReadOnlySpan<byte> name, string why) =>
        new($"the system key '{Encoding.UTF8.GetString(name[..Math.Min(name.Length, 80)])}' of shard {parent} {why}");

    private void Send(int child, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isPut)
    {
        if (isPut) to.Put(child, key, value);
        else to.Delete(child, key);
    }
}
