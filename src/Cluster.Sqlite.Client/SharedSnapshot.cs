namespace Cluster.Sqlite.Client;

/// <summary>One attempt at queries that must all see one state. The writer holds it, or a read transaction on the replica file.</summary>
internal sealed class SharedSnapshot(Session session, bool mayBeLocal) : IDisposable
{
    public bool MayBeLocal => mayBeLocal;

    /// <summary>The next query is the last, so its request can release the snapshot.</summary>
    public bool IsEnding { get; set; }

    public bool HasBegun { get; set; }

    /// <summary>It is that of an open reader under Strict Readers, so another attempt would fail alike.</summary>
    public bool IsInherited { get; set; }

    /// <summary>
    /// An interceptor has committed a write during this attempt, and another attempt would commit it again. Only with Strict Readers:
    /// any commit of another connection ends such an attempt, and programs of 0.5.0 rely on the next one.
    /// </summary>
    public bool HasWritten { get; set; }

    public ReplicaConnection? Replica { get; set; }

    public bool MayRepeatAfter(ClusterSqliteException error) => error.IsSnapshotLost && !IsInherited && !HasWritten;

    public void Dispose()
    {
        Replica?.Dispose();
        session.EndSharing();
    }
}
