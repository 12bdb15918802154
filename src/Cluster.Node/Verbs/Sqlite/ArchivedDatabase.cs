using Cluster.Node.Verbs.Archive;
using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The log of a database of the cluster at a past moment, in a temporary folder.</summary>
internal sealed class ArchivedDatabase(ArchivedMoment moment, string name, ArchivedKeys keys) : IDisposable
{
    public PageLog Log { get; } = new(keys, LogOf(name));

    public static string LogOf(string name) => $"sqlite/{name}";

    public static async Task<ArchivedDatabase> ReadAsync(ArchivedMoment moment, string name, CancellationToken cancellation) =>
        new(moment, name, await ArchivedKeys.ReadAsync(moment, ArchivedKeys.OfPageLog(LogOf(name)), cancellation).ConfigureAwait(false));

    /// <inheritdoc cref="RestoreAsync(string, CancellationToken)"/>
    public static async Task<SqliteRestorePlan> RestoreAsync(
        ArchivedMoment moment, string name, string path, CancellationToken cancellation)
    {
        using var archived = await ReadAsync(moment, name, cancellation).ConfigureAwait(false);
        return await archived.RestoreAsync(path, cancellation).ConfigureAwait(false);
    }

    /// <summary>Writes the database to a file.</summary>
    /// <exception cref="NodeRefusedException">The cluster had no such database.</exception>
    public async Task<SqliteRestorePlan> RestoreAsync(string path, CancellationToken cancellation)
    {
        var head = await Log.ReadHeadAsync(cancellation).ConfigureAwait(false);
        if (head.Position == 0)
            throw new NodeRefusedException($"the archive has no database {name} at {moment.Request}; nothing was changed");
        var options = new SqliteRestoreOptions
        {
            IntegrityCheck = IntegrityCheck.None, Warning = text => moment.Errors.WriteLine($"cluster: warning: {text}"),
        };
        return (await SqliteRestore.RestoreAsync(new PageLogStore(Log), path, options, cancellation).ConfigureAwait(false))!;
    }

    public void Dispose() => keys.Dispose();
}
