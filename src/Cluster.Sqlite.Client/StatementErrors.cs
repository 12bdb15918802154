namespace Cluster.Sqlite.Client;

/// <summary>The texts of errors that the writer and a file that stands in for it both report.</summary>
internal static class StatementErrors
{
    public const string SnapshotLost =
        "database is locked: a reader of this connection is open, and the database or its writer has changed since that query. "
        + "Close the reader first, or run both in one transaction";

    /// <summary>Only this provider gives a request a timeout.</summary>
    public const string TimeIsOver = $"the command's timeout is over. {ClusterSqliteException.TimeoutAdvice}";

    public const string Cancelled = "the client has cancelled the command";
    public const string ReadOnlyTransaction = "the transaction is read-only";
}
