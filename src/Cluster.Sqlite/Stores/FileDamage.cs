using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Lz4;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Stores;

/// <summary>Distinguishes a damaged file from a wrong key or a failing store.</summary>
internal static class FileDamage
{
    public static bool Is(Exception error) =>
        error is LtxException or Lz4Exception or AgeException { Problem: not (AgeProblem.NoMatch or AgeProblem.Key) };
}
