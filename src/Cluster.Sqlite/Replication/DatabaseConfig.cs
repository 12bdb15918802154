using Cluster.Platform;

namespace Cluster.Sqlite.Replication;

/// <summary>What is replicated where. The path is absolute.</summary>
internal sealed record DatabaseConfig(string Path, ReplicaOptions Replica, SqliteReplicatorOptions Options)
{
    public string MetaPath => Options.MetaPathOf(Path);

    private (string Type, string? Account, string? Endpoint, string? Bucket) Store =>
        (Replica.Type, Replica.AccountName ?? Replica.ConnectionString, Replica.Endpoint, Replica.Bucket);

    private string Location => System.IO.Path.GetFullPath($"{(Replica.Bucket is null ? "" : "/./")}{Replica.Path}/");

    /// <summary>Null unless this database and another would overwrite each other's files.</summary>
    public string? FindSharing(IEnumerable<DatabaseConfig> others)
    {
        var (store, location) = (Store, Location);
        var comparer = Replica.Bucket is null ? FileNames.Comparer : StringComparer.Ordinal;
        foreach (var other in others)
        {
            if (other.Store == store && comparer.Equals(other.Location, location))
                return $"{other.Path} and {Path} have the same replica, {Replica}";
            if (Options.MetaPath is not null && FileNames.Comparer.Equals(other.MetaPath, MetaPath))
                return $"{other.Path} and {Path} have the same meta-path";
        }

        return null;
    }
}
