using Cluster.Server.Settings;
using Cluster.Sqlite.Capture;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// A database file that a stream receives in parts. It replaces the content of the writer file in one transaction, so a crash at any point
/// leaves the old content or the new one. The node empties the folder at its start.
/// </summary>
internal sealed class Upload(string folder) : IDisposable
{
    private readonly string _path = Path.Combine(folder, $"upload-{Guid.NewGuid():N}.db");

    public void Append(byte[] part)
    {
        File.AppendAllBytes(_path, part);
        if (new FileInfo(_path).Length > StatementWatch.DiskGraceBytes && StatementWatch.CheckDisk(folder) is { } full) throw full;
    }

    /// <summary>The file is a client's, so it is read under the rules for that client's SQL.</summary>
    public SqlConnection Open(SqlLimits limits)
    {
        try
        {
            return new SqlConnection(_path, mayWrite: false, limits, new() { ["ignore_check_constraints"] = 1 });
        }
        catch (SqliteException e)
        {
            throw new StatementException(e.Code, $"the upload cannot be read: {sqlite3_errstr(e.Code).utf8_to_string()}");
        }
    }

    /// <summary>False if the target is locked.</summary>
    public static bool TryCopy(sqlite3 source, sqlite3 target)
    {
        using var backup = sqlite3_backup_init(target, "main", source, "main");
        if (backup.IsInvalid) throw new StatementException(SQLITE_ERROR, sqlite3_errmsg(target).utf8_to_string());
        int code = sqlite3_backup_step(backup, -1);
        return (code & 0xff) is SQLITE_DONE or SQLITE_BUSY
            ? code == SQLITE_DONE
            : throw new StatementException(code, sqlite3_errstr(code).utf8_to_string());
    }

    public void Dispose()
    {
        try
        {
            foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(_path + suffix);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A timer may be ending the stream. The next start removes what is left.
        }
    }
}
