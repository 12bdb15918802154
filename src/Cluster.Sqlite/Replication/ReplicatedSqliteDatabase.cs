using Cluster.Sqlite.Replication;

namespace Cluster.Sqlite;

/// <summary>A database of a <see cref="SqliteReplicatorGroup"/>, whose replication can be stopped and started again.</summary>
public sealed class ReplicatedSqliteDatabase
{
    private readonly SemaphoreSlim _switching = new(1);
    private volatile SqliteReplicator? _latest;
    private bool _isRemoved;

    internal ReplicatedSqliteDatabase(DatabaseConfig config) => Config = config;

    /// <summary>Absolute.</summary>
    public string Path => Config.Path;

    /// <summary>Null while it is stopped.</summary>
    public SqliteReplicator? Replicator => _latest is { IsStopped: false } running ? running : null;

    public SqliteReplicationStatus Status => _latest?.Status ?? new(default, default, null, null);

    internal DatabaseConfig Config { get; }

    internal ReplicationCounters Counters => _latest?.Counters ?? new();

    /// <summary>False if it is running already.</summary>
    public async Task<bool> StartAsync(CancellationToken cancellation = default)
    {
        using var scope = await SemaphoreScope.EnterAsync(_switching, cancellation).ConfigureAwait(false);
        if (_isRemoved) throw new IOException($"database not found: {Path}");
        if (Replicator is not null) return false;
        _latest = await SqliteReplicator.StartAsync(Path, Config.Replica, Config.Options, cancellation).ConfigureAwait(false);
        return true;
    }

    /// <summary>False if it was stopped already. It also stops if the final sync fails.</summary>
    public Task<bool> StopAsync(CancellationToken cancellation = default) => StopAsync(forGood: false, cancellation);

    internal async Task<bool> StopAsync(bool forGood, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_switching, CancellationToken.None).ConfigureAwait(false);
        _isRemoved |= forGood;
        if (Replicator is not { } running) return false;
        await running.StopAsync(cancellation).ConfigureAwait(false);
        return true;
    }
}
