using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>The databases of the service, by path. No two have the same replica.</summary>
internal sealed class DatabaseRegistry(ILogger log)
{
    private readonly ConcurrentDictionary<string, ManagedDatabase> _databases = [];
    private readonly SemaphoreSlim _maintenanceSlots = new(4);
    private readonly Lock _adding = new();

    /// <summary>Why a watched folder, or a database in it, is not replicated.</summary>
    public ConcurrentDictionary<string, string> WatchErrors { get; } = [];

    /// <summary>Until the configured databases are restored and started. An application must not create them meanwhile.</summary>
    public bool IsStarting { get; set; } = true;

    /// <summary>A database that another replicator has is taken over later, and is no error.</summary>
    public bool StandsByIfInUse { get; set; }

    public bool IsStandingBy => _databases.Any(database => database.Value.Replicator is { IsStandingBy: true });

    public ManagedDatabase[] All => [.. _databases.Values.OrderBy(database => database.Config.Path, StringComparer.Ordinal)];

    /// <summary>One line for each failure. Empty: the service is healthy.</summary>
    public string[] Problems => IsStarting ? ["starting"] :
    [
        .. from database in All
           let error = database.Replicator is { IsDeleted: true } ? "the database was deleted" : database.Replicator?.Status.Error?.Message
           where error is not null
           select $"{database.Config.Path}: {error}",
        .. WatchErrors.Select(error => $"{error.Key}: {error.Value}"),
    ];

    public ManagedDatabase? Find(string path) => _databases.GetValueOrDefault(path);

    /// <summary>Starts to replicate. False if the path is registered already.</summary>
    public async Task<bool> AddAsync(DatabaseConfig config, CancellationToken cancellation)
    {
        var options = config.Options with { Logger = log, MaintenanceSlots = _maintenanceSlots, StandByIfInUse = StandsByIfInUse };
        var database = new ManagedDatabase(config with { Options = options });
        lock (_adding)
        {
            if (_databases.ContainsKey(config.Path)) return false;
            config.RejectSharing(_databases.Select(other => other.Value.Config));
            _databases[config.Path] = database;
        }

        try
        {
            await database.StartAsync(cancellation).ConfigureAwait(false);
            return true;
        }
        catch
        {
            await RemoveAsync(config.Path, cancellation).ConfigureAwait(false);
            throw;
        }
    }

    public async Task RemoveAsync(string path, CancellationToken cancellation)
    {
        if (Find(path) is not { } database) return;
        try
        {
            await database.StopAsync(forGood: true, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _databases.TryRemove(KeyValuePair.Create(path, database));
        }
    }

    /// <summary>Logs a failed final sync and returns false.</summary>
    public async Task<bool> TryRemoveAsync(string path, CancellationToken cancellation)
    {
        try
        {
            await RemoveAsync(path, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (IOException e)
        {
            log.LogError("{Reason}", e.Message);
            return false;
        }
    }
}
