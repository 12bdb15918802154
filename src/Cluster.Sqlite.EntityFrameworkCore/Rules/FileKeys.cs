using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Applies <see cref="SeenKeys"/> to a context's commands on a file that Microsoft.Data.Sqlite has opened.</summary>
internal static class FileKeys
{
    /// <summary>Null unless the context follows another server's rules on such a file.</summary>
    public static SqliteConnection? FileOf(IRelationalConnection connection) =>
        ServerRules.Of(connection.Context.Model) is null ? null : connection.DbConnection as SqliteConnection;

    /// <summary>Call before a command, while the connection is open. Returns what to call when the command has succeeded.</summary>
    public static Action? Raise(RelationalCommandParameterObject command, string sql)
    {
        if (command.CommandSource == CommandSource.LinqQuery || FileOf(command.Connection) is not { Handle: { } db } file) return null;
        var statements = SqlText.Split(sql);
        if (!Array.Exists(statements, one => one.Kind == StatementKind.Write && SeenKeys.Concerns(one.Verb))) return null;
        var keys = SeenKeys.OfFile(db);
        int seconds = command.Connection.CommandTimeout ?? file.DefaultTimeout;
        int millis = seconds == 0 ? Timeout.Infinite : (int)Math.Min(1000L * seconds, int.MaxValue);

        // EF Core's transactions take the write lock when they begin.
        if (!SpinWait.SpinUntil(() => keys.TryRaise(db, hasLock: true), millis))
            throw ClusterSqliteException.OfStatement(SQLITE_BUSY, "database is locked");
        if (Array.Exists(statements, one => one.Verb == "ROLLBACK")) return null;
        return () => keys.Note(db, Array.Exists(statements, one => SeenKeys.ChangesSchema(one.Verb)));
    }
}
