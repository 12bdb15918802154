using Cluster.Storage.Log.Buffers;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// A batch on its way from the owner to the writer. The state changes under the queue's lock; the other fields belong to the owner until
/// the writer takes the batch. Written batches are recycled. The owner keeps its reference to a taken batch until it starts the next one,
/// but reads only the state.
/// </summary>
internal sealed class WalBatch
{
    public enum Stage
    {
        /// <summary>The owner is within a burst of appends; the writer leaves it alone.</summary>
        Filling,

        /// <summary>Complete. The writer may take it, or the owner may extend it in the next burst.</summary>
        Offered,

        /// <summary>Full. Only the writer may take it.</summary>
        Closed,

        /// <summary>Taken by the writer; the owner must begin another.</summary>
        Taken,
    }

    public Stage State { get; set; }

    public WalChunk Chunk { get; private set; } = null!;

    /// <summary>Offset of the header in the chunk.</summary>
    public int Start { get; private set; }

    public int End { get; set; }

    public Lsn First { get; private set; }

    public int Count { get; set; }

    public ulong DigestBefore { get; private set; }

    /// <summary>Digest after the last record.</summary>
    public ulong Digest { get; set; }

    public int Length => End - Start;

    public long FileOffset => Chunk.FileStart + Start;

    public Lsn Last => First + (Count - 1);

    /// <summary>Starts an empty batch. Owner only.</summary>
    public void Begin(WalChunk chunk, int start, Lsn first, ulong digestBefore)
    {
        Chunk = chunk;
        Start = start;
        End = start;
        First = first;
        Count = 0;
        DigestBefore = digestBefore;
        Digest = digestBefore;
        State = Stage.Filling;
    }

    /// <summary>Drops the reference to the chunk. Writer only.</summary>
    public void Forget() => Chunk = null!;
}
