using Cluster.Storage.Keys;

namespace Cluster.Commands;

/// <summary>The numbered databases. <see cref="ShardMap"/> says which shards have them.</summary>
internal static class Databases
{
    public const int Count = DatabaseTable.Count;
}
