using System.Collections.Concurrent;
using Cluster.Platform;
using Cluster.Sqlite.Replication;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite;

/// <summary>
/// Replicates many databases, which can come and go. No two have the same replica, and at most four compact at once.
/// All members are thread-safe.
/// </summary>
public sealed class SqliteReplicatorGroup : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, ReplicatedSqliteDatabase> _databases = new(FileNames.Comparer);
    private readonly SemaphoreSlim _maintenanceSlots = new(4);
    private readonly Lock _adding = new();
    private bool _isStopped;

    /// <summary>Sorted by path.</summary>
    public IReadOnlyList<ReplicatedSqliteDatabase> Databases => [.. _databases.Values.OrderBy(one => one.Path, StringComparer.Ordinal)];

    public ReplicatedSqliteDatabase? Find(string path) => _databases.GetValueOrDefault(Path.GetFullPath(path));

    /// <summary>Starts to replicate to a folder or a URL. False if the group has that path already; it then stays as it is.</summary>
    /// <exception cref="ArgumentException">Another database has the same replica or meta path.</exception>
    public Task<bool> AddAsync(
        string path, string target, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default) =>
        AddAsync(path, ReplicaOptions.Parse(target), options, cancellation);

    /// <summary>The same for a target with its own credentials or with encryption.</summary>
    public async Task<bool> AddAsync(
        string path, ReplicaOptions target, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        var config = new DatabaseConfig(Path.GetFullPath(path), target, (options ?? new()) with { MaintenanceSlots = _maintenanceSlots });
        var database = new ReplicatedSqliteDatabase(config);
        lock (_adding)
        {
            ObjectDisposedException.ThrowIf(_isStopped, this);
            if (_databases.ContainsKey(config.Path)) return false;
            if (config.FindSharing(_databases.Select(other => other.Value.Config)) is { } sharing) throw new ArgumentException(sharing);
            _databases[config.Path] = database;
        }

        try
        {
            await database.StartAsync(cancellation).ConfigureAwait(false);
            return true;
        }
        catch
        {
            await RemoveAsync(database, cancellation).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Makes a final sync. The database and its replica stay. False if the group does not have the path.</summary>
    /// <exception cref="IOException">The final sync failed. The database has been removed all the same.</exception>
    public async Task<bool> RemoveAsync(string path, CancellationToken cancellation = default)
    {
        if (Find(path) is not { } database) return false;
        await RemoveAsync(database, cancellation).ConfigureAwait(false);
        return true;
    }

    /// <summary>Syncs every database that is not stopped. If one fails, it throws after the others have finished.</summary>
    public Task SyncAsync(CancellationToken cancellation = default) =>
        Task.WhenAll(Databases.Select(database => database.Replicator?.SyncAsync(cancellation) ?? Task.CompletedTask));

    /// <summary>Removes all databases. Each failed final sync is logged.</summary>
    /// <exception cref="IOException">A final sync failed.</exception>
    public async Task StopAsync(CancellationToken cancellation = default)
    {
        if (await TryStopAsync(cancellation).ConfigureAwait(false) is [var first, ..] failures)
            throw new IOException(string.Join("; ", failures.Select(failure => failure.Message)), first);
    }

    /// <summary>Like <see cref="StopAsync"/>, but a failed final sync is only logged.</summary>
    public async ValueTask DisposeAsync() => await TryStopAsync(CancellationToken.None).ConfigureAwait(false);

    /// <summary>Returns the failures.</summary>
    internal async Task<IOException[]> TryStopAsync(CancellationToken cancellation)
    {
        lock (_adding) _isStopped = true;
        var removals = Databases.Select(database => TryRemoveAsync(database.Path, cancellation));
        return [.. (await Task.WhenAll(removals).ConfigureAwait(false)).OfType<IOException>()];
    }

    /// <summary>Logs and returns the failure of the final sync.</summary>
    internal async Task<IOException?> TryRemoveAsync(string path, CancellationToken cancellation)
    {
        if (Find(path) is not { } database) return null;
        try
        {
            await RemoveAsync(database, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (IOException e)
        {
            database.Config.Options.Logger.LogError("{Reason}", e.Message);
            return e;
        }
    }

    private async Task RemoveAsync(ReplicatedSqliteDatabase database, CancellationToken cancellation)
    {
        try
        {
            await database.StopAsync(forGood: true, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _databases.TryRemove(KeyValuePair.Create(database.Path, database));
        }
    }
}
