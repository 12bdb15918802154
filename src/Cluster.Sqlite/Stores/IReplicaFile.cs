namespace Cluster.Sqlite;

/// <summary>One version of a replica's file, decrypted, for reads at any offset. Thread-safe.</summary>
public interface IReplicaFile : IDisposable
{
    long Length { get; }

    /// <summary>How many bytes have been read from the store.</summary>
    long FetchedBytes { get; }

    /// <summary>Fills the buffer. Blocks. If this version has been deleted or replaced, it may throw with the problem NotFound.</summary>
    void Read(long offset, Span<byte> buffer, CancellationToken cancellation = default);
}
