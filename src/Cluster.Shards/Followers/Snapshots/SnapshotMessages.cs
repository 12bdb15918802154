using Cluster.Storage.Snapshots;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>
/// Asks for a snapshot or its rest, and acknowledges received chunks. It may be lost or repeated. For a new stream the source seeks to
/// <see cref="Position"/>. For the current one it only notes <see cref="ReceivedBytes"/>.
/// </summary>
/// <param name="stream">Increases with each attempt of the receiver, even across restarts.</param>
/// <param name="snapshot">The partly received snapshot; empty if any will do.</param>
/// <param name="position">The first missing byte.</param>
/// <param name="receivedBytes">Bytes received in this stream. The source stays within a window of them.</param>
/// <param name="commit">The receiver's commit LSN. Only a later snapshot is useful.</param>
internal sealed class SnapshotRequest(long stream, Guid snapshot, SnapshotPosition position, long receivedBytes, long commit)
    : IShardMessage
{
    public long Stream { get; } = stream;

    public Guid Snapshot { get; } = snapshot;

    public SnapshotPosition Position { get; } = position;

    public long ReceivedBytes { get; } = receivedBytes;

    public long Commit { get; } = commit;
}

/// <summary>What a source says to a <see cref="SnapshotRequest"/>. The numbers are on the wire: append only.</summary>
internal enum SnapshotOutcome : byte
{
    /// <summary>The next chunk of the stream.</summary>
    Chunk = 0,

    /// <summary>The source does not lead and holds no snapshot for this receiver.</summary>
    NotLeader = 1,

    /// <summary>No useful snapshot exists yet. Ask again later.</summary>
    NotYet = 2,

    /// <summary>The source no longer has that snapshot. Start over.</summary>
    Gone = 3,

    /// <summary>The source cannot read it: ask again later.</summary>
    Failed = 4,
}

/// <summary>A snapshot chunk (docs/formats/snapshot.md), or the reason for none. It has the lowest priority on a link.</summary>
internal sealed class SnapshotAnswer(long stream, SnapshotOutcome outcome, RecordBytes? chunk = null) : IShardMessage
{
    public long Stream { get; } = stream;

    public SnapshotOutcome Outcome { get; } = outcome;

    /// <summary>Null unless the outcome is Chunk.</summary>
    public RecordBytes? Chunk { get; } = chunk;

    public void Release() => Chunk?.Release();
}
