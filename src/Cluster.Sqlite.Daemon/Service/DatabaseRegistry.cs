using System.Collections.Concurrent;
using Cluster.Server.Settings;
using Cluster.Sqlite.Replication;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>The databases of the service, and its health.</summary>
internal sealed class DatabaseRegistry(ILogger log)
{
    public SqliteReplicatorGroup Group { get; } = new();

    /// <summary>Why a watched folder, or a database in it, is not replicated.</summary>
    public ConcurrentDictionary<string, string> WatchErrors { get; } = [];

    /// <summary>Until the configured databases are restored and started. An application must not create them meanwhile.</summary>
    public bool IsStarting { get; set; } = true;

    /// <summary>A database that another replicator has is taken over later, and is no error.</summary>
    public bool StandsByIfInUse { get; set; }

    public bool IsStandingBy => All.Any(database => database.Replicator is { IsStandingBy: true });

    public ReplicatedSqliteDatabase[] All => [.. Group.Databases];

    /// <summary>One line for each failure. Empty: the service is healthy.</summary>
    public string[] Problems => IsStarting ? ["starting"] :
    [
        .. from database in All
           let error = database.Replicator switch
           {
               { IsDeleted: true } => "the database was deleted",
               { Status.Error: { } failure } => failure.Message,
               { IsLookOverdue: true } => "the replica has not answered for a minute",
               _ => null,
           }
           where error is not null
           select $"{database.Path}: {error}",
        .. WatchErrors.Select(error => $"{error.Key}: {error.Value}"),
    ];

    /// <summary>For the heartbeat: of the running databases, and none while a watched one is not replicated.</summary>
    public IEnumerable<SqliteReplicationStatus> Statuses() =>
        All.Where(database => database.Replicator is not null && WatchErrors.IsEmpty).Select(database => database.Status);

    /// <summary>Starts to replicate. False if the path is registered already.</summary>
    public async Task<bool> AddAsync(DatabaseConfig config, CancellationToken cancellation)
    {
        var options = config.Options with { Logger = log, StandByIfInUse = StandsByIfInUse };
        try
        {
            return await Group.AddAsync(config.Path, config.Replica, options, cancellation).ConfigureAwait(false);
        }
        catch (ArgumentException e)
        {
            throw new SettingsException(e.Message);
        }
    }
}
