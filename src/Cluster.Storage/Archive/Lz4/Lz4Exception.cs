namespace Cluster.Storage.Archive.Lz4;

public enum Lz4Problem
{
    /// <summary>The bytes are no LZ4 frame, or a checksum does not hold.</summary>
    Damaged,

    /// <summary>The frame ends before its end mark.</summary>
    Truncated,
}

/// <summary>A frame cannot be decoded. What was read before is not to be trusted as complete.</summary>
public sealed class Lz4Exception(Lz4Problem problem, long decodedBytes, string reason, Exception? inner = null)
    : StorageException(FormattableString.Invariant($"LZ4 frame after {decodedBytes} decoded bytes: {reason}"), inner)
{
    public Lz4Problem Problem { get; } = problem;
}
