using System.Buffers;

namespace Cluster.ObjectStores.Stores;

/// <summary>A response body whose reads, synchronous or not, throw <see cref="TimeoutException"/> when no data arrives.</summary>
/// <param name="inner">Disposed with this stream.</param>
/// <param name="policy">Provides the timeout.</param>
/// <param name="cancellation">Cancels every read.</param>
/// <param name="translate">Replaces the exceptions of an SDK's stream.</param>
internal sealed class IdleLimitStream(
    Stream inner, RetryPolicy policy, CancellationToken cancellation, Func<Exception, Exception>? translate = null) : ForwardStream
{
    public override bool CanRead => true;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var limit = new CancellationTokenSource(policy.AttemptTimeout, policy.Time);
        using var any = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken, cancellation);
        try
        {
            return await inner.ReadAsync(buffer, any.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"no data received for {policy.AttemptTimeout.TotalSeconds} s");
        }
        catch (Exception error) when (translate is not null && error is not OperationCanceledException)
        {
            throw translate(error);
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(Span<byte> buffer)
    {
        // Only an asynchronous read of an HTTP body can be cancelled.
        var copy = ArrayPool<byte>.Shared.Rent(buffer.Length);
        try
        {
            var count = ReadAsync(copy, 0, buffer.Length, CancellationToken.None).GetAwaiter().GetResult();
            copy.AsSpan(0, count).CopyTo(buffer);
            return count;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(copy);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            inner.Dispose();
        base.Dispose(disposing);
    }
}
