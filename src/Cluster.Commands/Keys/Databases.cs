using Cluster.Storage.Keys;

namespace Cluster.Commands;

/// <summary>Which shard has a key of a numbered database. Database 0 is spread by hash slot. The others are whole in shard 0.</summary>
internal static class Databases
{
    public const int Count = DatabaseTable.Count;

    /// <summary>Null if the database is spread over several shards.</summary>
    public static int? OnlyShardOf(int database, int shards) => database == 0 && shards > 1 ? null : 0;

    public static int ShardOf(int database, ReadOnlySpan<byte> key, int shards) =>
        OnlyShardOf(database, shards) ?? HashSlot.ToShard(HashSlot.Of(key), shards);

    /// <summary>Whether the shard has the database, or a part of it.</summary>
    public static bool IsIn(int database, int shard) => database == 0 || shard == 0;
}
