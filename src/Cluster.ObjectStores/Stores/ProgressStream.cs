namespace Cluster.ObjectStores.Stores;

/// <summary>A request body that reports progress as the connection consumes it. Leaves the source open.</summary>
internal sealed class ProgressStream(Stream source, Action<int> taken) : ForwardStream
{
    private const int PieceBytes = 32 << 10;

    public override bool CanRead => true;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await source.ReadAsync(buffer[..Math.Min(buffer.Length, PieceBytes)], cancellationToken).ConfigureAwait(false);
        if (count > 0)
            taken(count);
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();
}
