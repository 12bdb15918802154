namespace Cluster.Persistence;

/// <summary>An atomic write or a snapshot exceeds the plugin's size limit. Nothing was stored.</summary>
public sealed class PayloadTooLargeException(string persistenceId, long bytes, long bytesMax)
    : Exception($"A write of '{persistenceId}' is too large: it takes {bytes} bytes; write-bytes-max is {bytesMax}.")
{
    public long Bytes { get; } = bytes;

    public long BytesMax { get; } = bytesMax;
}
