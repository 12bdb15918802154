namespace Cluster.Sqlite;

/// <summary>What is replicated where. The path is absolute.</summary>
internal sealed record DatabaseConfig(string Path, ReplicaOptions Replica, SqliteReplicatorOptions Options)
{
    public string MetaPath => Options.MetaPathOf(Path);

    private (string Type, string? Account, string? Endpoint, string? Bucket, string Path) Location => (
        Replica.Type, Replica.AccountName ?? Replica.ConnectionString, Replica.Endpoint, Replica.Bucket,
        System.IO.Path.GetFullPath($"{(Replica.Bucket is null ? "" : "/./")}{Replica.Path}/"));

    /// <summary>Null unless this database and another would overwrite each other's files.</summary>
    public string? FindSharing(IEnumerable<DatabaseConfig> others)
    {
        var location = Location;
        foreach (var other in others)
        {
            if (other.Location == location) return $"{other.Path} and {Path} have the same replica, {Replica}";
            if (Options.MetaPath is not null && other.MetaPath == MetaPath) return $"{other.Path} and {Path} have the same meta-path";
        }

        return null;
    }
}
