using Cluster.Commands.Placement;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Commands.Keys;

/// <summary>The numbered databases. <see cref="ShardMap"/> says which shards have them.</summary>
internal static class Databases
{
    public const int Count = DatabaseTable.Count;
}
