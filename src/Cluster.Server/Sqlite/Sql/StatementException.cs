using Cluster.Sqlite.Client;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>One statement has failed. The other requests of its pipeline still run.</summary>
internal sealed class StatementException(int extendedCode, string message, string? code = null) : Exception(message)
{
    private static readonly string[] Names =
    [
        "OK", "ERROR", "INTERNAL", "PERM", "ABORT", "BUSY", "LOCKED", "NOMEM", "READONLY", "INTERRUPT", "IOERR", "CORRUPT", "NOTFOUND",
        "FULL", "CANTOPEN", "PROTOCOL", "EMPTY", "SCHEMA", "TOOBIG", "CONSTRAINT", "MISMATCH", "MISUSE", "NOLFS", "AUTH", "FORMAT", "RANGE",
        "NOTADB",
    ];

    public int ExtendedCode => extendedCode;

    public int PrimaryCode => extendedCode & 0xff;

    public string Code => code ?? "SQLITE_" + (Names.ElementAtOrDefault(PrimaryCode) ?? "ERROR");

    /// <summary>It has broken a constraint, and has certainly left no row. With the resolution FAIL, earlier rows stay.</summary>
    public bool IsUndone { get; set; }

    public static StatementException NoMemory() => new(SQLITE_NOMEM, "SQLite has used up cluster.sqlite.limits.memory-bytes");

    public static StatementException SnapshotLost() =>
        new(SQLITE_BUSY_SNAPSHOT, StatementErrors.SnapshotLost, ClusterSqliteException.SnapshotLostKind);

    /// <summary>A process that lives sends the statement again.</summary>
    public static StatementException SilentClient() =>
        new(SQLITE_BUSY, "database is locked: this process has left another transaction idle for too long", "CLIENT_SILENT");

    public static StatementException WriteRefused(string cause) =>
        new(SQLITE_FULL, $"the transaction was rolled back: {cause}", "WRITE_REFUSED");

    public static StatementException Arguments(string message) => new(SQLITE_RANGE, message, "ARGS_INVALID");
}
