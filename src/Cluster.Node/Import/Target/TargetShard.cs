using Cluster.Commands.Placement;

namespace Cluster.Node.Import.Target;

/// <summary>A serving shard of the cluster, and the database and key with which a command reaches it.</summary>
internal sealed record TargetShard(long Number, KeyRange Keys)
{
    public int Database => int.TrailingZeroCount(Keys.Whole | Keys.Spread);

    /// <summary>A hash tag that leads to it in each of its databases.</summary>
    public byte[] Tag { get; } = TagIn(Keys.First, Keys.Spread == 0 ? HashSlot.Count - 1 : Keys.Last);

    /// <summary>Together they have every key once. The first has hash slot 0 of database 0.</summary>
    public static TargetShard[] FindAll(TargetCluster cluster)
    {
        using var link = new TargetLink(cluster);
        List<TargetShard> shards = [];
        for (int database = 0; database < Databases.Usual; database++)
        {
            for (int slot = 0; slot < HashSlot.Count;)
            {
                if (shards.Find(known => known.Keys.Owns(database, slot)) is not { } shard)
                {
                    shard = At(link, database, TagIn(slot, slot));
                    if (!shard.Keys.Owns(database, slot) || shards.Exists(known => known.Keys.Overlaps(shard.Keys))) throw Replaced();
                    shards.Add(shard);
                }

                slot = shard.Keys.SlotsOf(database).Last + 1;
            }
        }

        return [.. shards];
    }

    /// <summary>Its numbers are indexes of the array.</summary>
    public static ShardMap MapOf(TargetShard[] shards) => new([.. shards.Select(shard => new MappedShard(shard.Keys))]);

    /// <summary>Fences all earlier importers. A move after this fences the new one.</summary>
    public void Claim(TargetLink link, string token)
    {
        link.Database = Database;
        link.Call("IMPORT.CLAIM", Tag, token);
        if (At(link, Database, Tag).Number != Number) throw Replaced();
    }

    private static NodeRefusedException Replaced() => new("the cluster has just been resharded: run the command again");

    private static TargetShard At(TargetLink link, int database, byte[] tag)
    {
        link.Database = database;
        var shard = link.Call("IMPORT.STATE", tag, 0)[0];
        return new(shard[0].Number, KeyRange.Of((int)shard[1].Number, (int)shard[2].Number, (int)shard[3].Number, (int)shard[4].Number));
    }

    private static byte[] TagIn(int first, int last)
    {
        for (int number = 0; ; number++)
        {
            byte[] tag = RespChannel.BytesOf($"{{{number}}}");
            if (HashSlot.Of(tag) is var slot && first <= slot && slot <= last) return tag;
        }
    }
}
