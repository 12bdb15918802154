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

    public ReplicaConnection? Replica { get; set; }

    public bool MayRepeatAfter(ClusterSqliteException error) => error.IsSnapshotLost && !IsInherited;

    public void Dispose()
    {
        Replica?.Dispose();
        session.EndSharing();
    }
}
