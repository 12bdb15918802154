namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Enforces a download's length (IObjectStore.O4). An early end or a broken connection is a transient error. Excess bytes never reach the
/// reader.
/// </summary>
internal sealed class ExactStream(string name, Stream inner, long length) : ForwardStream
{
    private long _left = length;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        var wanted = (int)Math.Min(buffer.Length, _left);
        if (wanted == 0)
            return 0;
        try
        {
            return Count(inner.Read(buffer[..wanted]));
        }
        catch (Exception error) when (IsBroken(error))
        {
            throw Broken(error);
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var wanted = (int)Math.Min(buffer.Length, _left);
        if (wanted == 0)
            return 0;
        try
        {
            return Count(await inner.ReadAsync(buffer[..wanted], cancellationToken).ConfigureAwait(false));
        }
        catch (Exception error) when (IsBroken(error) && !cancellationToken.IsCancellationRequested)
        {
            throw Broken(error);
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            inner.Dispose();
        base.Dispose(disposing);
    }

    private static bool IsBroken(Exception error) => error is IOException or HttpRequestException or TimeoutException;

    private ObjectStoreException Broken(Exception error) =>
        new(ObjectStoreProblem.Unavailable, "read", name, $"the transfer failed with {_left} bytes remaining: {error.Message}", error);

    private int Count(int read)
    {
        if (read == 0)
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "read", name,
                $"the transfer ended with {_left} bytes remaining");
        _left -= read;
        return read;
    }
}
