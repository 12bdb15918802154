using System.Globalization;
using Cluster.Server.Settings;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <param name="Done">So many leading groups are committed.</param>
/// <param name="Failed">The index of the statement at which the next group was rolled back. Null if that group has not run.</param>
/// <param name="Error">Null if that statement has returned a row.</param>
internal sealed record RewriteResult(int Done, int? Failed = null, StatementException? Error = null);

/// <summary>
/// The request with which a restore or an undo writes rows (docs/formats/sql-session.md). It runs groups of statements in one short
/// transaction, in which no trigger fires and no foreign key acts. A statement that returns a row is a check that has failed.
/// Invariant: a group is committed whole or not at all, and only after all groups before it.
/// </summary>
internal sealed class RowRewrite(SqlStream stream, Func<HranaStatement, ValueTask<StatementResult>> execute)
{
    /// <summary>No further group begins after this time, because applications wait for the write lock.</summary>
    private static readonly TimeSpan LockTime = TimeSpan.FromMilliseconds(50);

    public static void SwitchOffTriggersAndForeignKeys(sqlite3 db)
    {
        foreach (int option in (int[])[SQLITE_DBCONFIG_ENABLE_TRIGGER, SQLITE_DBCONFIG_ENABLE_FKEY])
        {
            int code = sqlite3_db_config(db, option, 0, out _);
            if (code != SQLITE_OK) throw new StatementException(code, "this SQLite library cannot switch off triggers and foreign keys");
        }
    }

    /// <summary>Whether an error is about the statement and its values, so that other groups can still succeed.</summary>
    public static bool IsRefusal(int code) => (code & 0xff) is SQLITE_CONSTRAINT or SQLITE_MISMATCH or SQLITE_ERROR or SQLITE_AUTH;

    /// <exception cref="StatementException">Nothing is committed. The caller must end the stream.</exception>
    public async ValueTask<RewriteResult> RunAsync(HranaStatement[][] groups, long schemaVersion)
    {
        stream.Connection.SwitchOffTriggersAndForeignKeys();
        await execute(new("BEGIN IMMEDIATE")).ConfigureAwait(false);
        if (stream.Connection.Ask("PRAGMA schema_version") != schemaVersion.ToString(CultureInfo.InvariantCulture))
            throw new StatementException(SQLITE_SCHEMA, "the schema of the database has changed meanwhile");
        long end = SqlLimits.After(LockTime);
        var result = new RewriteResult(Done: 0);
        foreach (var group in groups)
        {
            await execute(new("SAVEPOINT rewrite")).ConfigureAwait(false);
            result = await RunGroupAsync(group, result.Done).ConfigureAwait(false);
            await execute(new(result.Failed is null ? "RELEASE rewrite" : "ROLLBACK TO rewrite")).ConfigureAwait(false);
            if (result.Failed is not null || SqlLimits.IsPast(end)) break;
        }

        await execute(new("COMMIT")).ConfigureAwait(false);
        return result;
    }

    private async ValueTask<RewriteResult> RunGroupAsync(HranaStatement[] group, int done)
    {
        foreach (var (index, statement) in group.Index())
        {
            try
            {
                var rows = (await execute(statement).ConfigureAwait(false)).Rows;
                if (rows.End > rows.Start) return new(done, index);
            }
            catch (StatementException e) when (IsRefusal(e.ExtendedCode) && stream.IsInTransaction)
            {
                return new(done, index, e);
            }
        }

        return new(done + 1);
    }
}
