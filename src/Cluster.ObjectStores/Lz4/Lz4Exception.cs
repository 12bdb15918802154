namespace Cluster.Storage.Archive.Lz4;

public enum Lz4Problem
{
    /// <summary>The frame is malformed or fails a checksum.</summary>
    Damaged,

    /// <summary>The frame ends before its end mark.</summary>
    Truncated,
}

/// <summary>A frame cannot be decoded. The data read so far may be incomplete.</summary>
public sealed class Lz4Exception(Lz4Problem problem, long decodedBytes, string reason, Exception? inner = null)
    : StorageException(FormattableString.Invariant($"LZ4 frame after {decodedBytes} decoded bytes: {reason}"), inner)
{
    public Lz4Problem Problem { get; } = problem;
}
