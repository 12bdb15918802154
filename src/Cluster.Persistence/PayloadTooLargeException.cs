namespace Cluster.Persistence;

/// <summary>An atomic write or a snapshot exceeds the plugin's size limit. Nothing was stored.</summary>
public sealed class PayloadTooLargeException(string persistenceId, long bytes, long bytesMax)
    : Exception($"What '{persistenceId}' wants to store at once takes {bytes} bytes; write-bytes-max is {bytesMax}.")
{
    public long Bytes { get; } = bytes;

    public long BytesMax { get; } = bytesMax;
}
