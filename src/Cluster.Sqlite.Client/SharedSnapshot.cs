namespace Cluster.Sqlite.Client;

/// <summary>One attempt at queries that must all see one state, which the writer holds.</summary>
internal sealed class SharedSnapshot(Session session) : IDisposable
{
    public bool HasBegun { get; set; }

    /// <summary>It is that of an open reader, so another attempt would fail alike.</summary>
    public bool IsInherited { get; set; }

    /// <summary>An interceptor has committed a write during this attempt, and another attempt would commit it again.</summary>
    public bool HasWritten { get; set; }

    public bool MayRepeatAfter(ClusterSqliteException error) => error.IsSnapshotLost && !IsInherited && !HasWritten;

    public void Dispose() => session.EndSharing();
}
