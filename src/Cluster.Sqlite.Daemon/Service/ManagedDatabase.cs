using Cluster.Sqlite;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>A database of the service, whose replication can be stopped and started again.</summary>
internal sealed class ManagedDatabase(DatabaseConfig config)
{
    private readonly SemaphoreSlim _switching = new(1);
    private volatile SqliteReplicator? _latest;
    private volatile bool _isRunning;
    private bool _isRemoved;

    public DatabaseConfig Config => config;

    /// <summary>Null while it is stopped.</summary>
    public SqliteReplicator? Replicator => _isRunning ? _latest : null;

    public SqliteReplicationStatus Status => _latest?.Status ?? new(default, default, null, null);

    public ReplicationCounters Counters => _latest?.Counters ?? new();

    /// <summary>False if it is running already.</summary>
    public async Task<bool> StartAsync(CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_switching, cancellation).ConfigureAwait(false);
        if (_isRemoved) throw new IOException($"database not found: {config.Path}");
        if (_isRunning) return false;
        _latest = await SqliteReplicator.StartAsync(config.Path, config.Replica, config.Options, cancellation).ConfigureAwait(false);
        return _isRunning = true;
    }

    /// <summary>False if it was stopped already. It also stops if the final sync fails.</summary>
    public async Task<bool> StopAsync(bool forGood, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_switching, CancellationToken.None).ConfigureAwait(false);
        _isRemoved |= forGood;
        if (!_isRunning) return false;
        _isRunning = false;
        await _latest!.StopAsync(cancellation).ConfigureAwait(false);
        return true;
    }
}
