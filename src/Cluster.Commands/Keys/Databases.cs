using Cluster.Commands.Placement;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Commands.Keys;

/// <summary>The numbered databases. <see cref="ShardMap"/> says which shards have them.</summary>
internal static class Databases
{
    /// <summary>The default, and all that there are below feature level 11.</summary>
    public const int Usual = DatabaseTable.Usual;

    /// <summary>The most that cluster.resp.databases allows.</summary>
    public const int CountMax = DatabaseTable.CountMax;

    /// <summary>The bit in a mask of databases. The higher ones share that of the last usual one, and so also its shards.</summary>
    public static int BitOf(int database) => 1 << Math.Min(database, Usual - 1);
}
