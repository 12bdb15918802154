using System.Data.Common;
using Microsoft.Data.Sqlite;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>An error of SQLite, with its usual codes, or a failure of the cluster.</summary>
public sealed class ClusterSqliteException : SqliteException
{
    internal const string TimeoutAdvice = "Raise the command's CommandTimeout, or Default Timeout in the connection string";

    internal const string SnapshotLostKind = "SNAPSHOT_LOST";

    /// <summary>A key in the Data of EF Core's exception: the failed save was rolled back as a whole.</summary>
    internal const string UndoneSave = "Cluster.UndoneSave";

    /// <summary>A test of your error handling can throw one.</summary>
    public ClusterSqliteException(string message, int extendedCode, bool isTransient = false)
        : base(message, extendedCode & 0xff, extendedCode) => IsTransient = isTransient;

    /// <summary>Nothing was committed, and the cause may pass. Repeat the command, or its whole transaction.</summary>
    public override bool IsTransient { get; }

    /// <summary>The work, or a part of it, may have been committed. Repeating it could apply it twice.</summary>
    public bool IsOutcomeUnknown { get; init; }

    internal bool IsMissingDatabase { get; private init; }

    internal bool IsStreamExpired { get; private init; }

    internal bool IsSnapshotLost { get; init; }

    /// <summary>The writer has kept the lock from a statement only because it took this process for silent.</summary>
    internal bool IsOfSilence { get; init; }

    /// <summary>No node has taken the request.</summary>
    internal bool IsUnreachable { get; private init; }

    /// <summary>The request may have reached the writer, and have left a stream there whose baton nobody has.</summary>
    internal bool IsUnanswered { get; private init; }

    /// <summary>The transaction that should begin with the command has not begun.</summary>
    internal bool IsOfBegin { get; set; }

    /// <summary>The results of the statements before the one that failed. Null unless a statement failed.</summary>
    internal List<StatementResult>? Earlier { get; set; }

    /// <summary>The statement has broken a constraint, and the resolution FAIL may have kept its earlier rows.</summary>
    internal bool MayKeepRows { get; init; }

    /// <summary>The command may have committed writes before it failed.</summary>
    internal bool FollowsCommit { get; set; }

    /// <summary>The command may have left writes in a transaction that is still open.</summary>
    internal bool LeavesWrites { get; set; }

    internal DbBatchCommand? FailedCommand { get; set; }

    protected override DbBatchCommand? DbBatchCommand => FailedCommand;

    /// <param name="kind">The error's code in Hrana.</param>
    /// <param name="isUndone">It has broken a constraint, and has certainly left no row.</param>
    internal static ClusterSqliteException OfStatement(int extendedCode, string? message, string? kind = null, bool isUndone = false)
    {
        int code = extendedCode & 0xff;
        bool isLost = kind == SnapshotLostKind;
        return new($"SQLite Error {code}: '{message}'.", extendedCode, isTransient: code == SQLITE_BUSY && !isLost)
        {
            IsSnapshotLost = isLost, IsOfSilence = kind == "CLIENT_SILENT", MayKeepRows = code == SQLITE_CONSTRAINT && !isUndone,
        };
    }

    internal static ClusterSqliteException SnapshotLost(bool followsCommit = false) =>
        new("The statements of a split query could not keep one snapshot.", SQLITE_BUSY_SNAPSHOT)
        {
            IsSnapshotLost = true, FollowsCommit = followsCommit,
        };

    internal static ClusterSqliteException NotCommitted(string cause, bool isStreamExpired = false) =>
        new($"Not committed: {cause}", SQLITE_IOERR, isTransient: true) { IsStreamExpired = isStreamExpired };

    internal static ClusterSqliteException Unreachable(string causes) =>
        new($"Not committed: no node can be reached. {causes}", SQLITE_IOERR, isTransient: true) { IsUnreachable = true };

    internal static ClusterSqliteException Unknown(string cause) =>
        new($"The outcome is unknown: {cause}", SQLITE_IOERR) { IsOutcomeUnknown = true, IsUnanswered = true };

    internal static ClusterSqliteException Unanswered(string cause, bool mayCommit) =>
        mayCommit ? Unknown(cause) : new($"Not committed: {cause}", SQLITE_IOERR, isTransient: true) { IsUnanswered = true };

    internal static ClusterSqliteException Missing(string name) =>
        new($"The cluster has no database {name}. Create it, or add Create=true to the connection string.", SQLITE_CANTOPEN)
        {
            IsMissingDatabase = true,
        };
}
