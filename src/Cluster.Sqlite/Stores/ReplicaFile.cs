using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Stores;

/// <summary>Rejects ranges outside the file. Offsets come from the file's own index, so such a range means damage.</summary>
internal abstract class ReplicaFile : IReplicaFile
{
    public abstract long Length { get; }

    public abstract long FetchedBytes { get; }

    public void Read(long offset, Span<byte> buffer, CancellationToken cancellation = default)
    {
        cancellation.ThrowIfCancellationRequested();
        if (offset < 0 || offset > Length - buffer.Length)
            throw new LtxException(LtxProblem.Truncated, $"{buffer.Length} bytes at offset {offset} lie outside its {Length} bytes");
        if (!buffer.IsEmpty)
            Fill(offset, buffer, cancellation);
    }

    public abstract void Dispose();

    protected abstract void Fill(long offset, Span<byte> buffer, CancellationToken cancellation);
}
