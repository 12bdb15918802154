using Cluster.Node.Verbs.Archive;
using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>A database of the cluster that was restored from the archive into a file.</summary>
/// <param name="Head">Of its page log at that moment.</param>
internal sealed record ArchivedDatabase(PageLogHead Head, SqliteRestorePlan Plan)
{
    public static string LogOf(string name) => $"sqlite/{name}";

    /// <summary>Restores the database's log to a temporary folder, and the database from that.</summary>
    /// <exception cref="NodeRefusedException">The cluster had no such database.</exception>
    public static async Task<ArchivedDatabase> RestoreAsync(ArchivedMoment moment, string name, string path, CancellationToken cancellation)
    {
        using var keys = await ArchivedKeys.ReadAsync(moment, ArchivedKeys.OfPageLog(LogOf(name)), cancellation).ConfigureAwait(false);
        var log = new PageLog(keys, LogOf(name));
        var head = await log.ReadHeadAsync(cancellation).ConfigureAwait(false);
        if (head.Position == 0)
            throw new NodeRefusedException($"the archive has no database {name} at {moment.Request}; nothing was changed");
        var options = new SqliteRestoreOptions { Warning = text => moment.Errors.WriteLine($"cluster: warning: {text}") };
        var plan = await SqliteRestore.RestoreAsync(new PageLogStore(log), path, options, cancellation).ConfigureAwait(false);
        return new(head, plan!);
    }
}
