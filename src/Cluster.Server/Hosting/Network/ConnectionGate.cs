using System.Buffers;
using System.Net;
using Cluster.Server.Redis;
using Microsoft.AspNetCore.Connections;

namespace Cluster.Server.Hosting.Network;

/// <summary>
/// Limits the open sockets of one port. A connection above the limit is closed before the next one is accepted, so a burst cannot use up
/// the file descriptors.
/// </summary>
/// <param name="refusal">Sent to a connection above the limit.</param>
internal sealed class ConnectionGate(Func<int> connectionsMax, byte[] refusal, RespMetrics metrics)
{
    /// <summary>How long a finished connection may take to read its last bytes.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(30);

    private int _open;

    public IConnectionListener Limit(IConnectionListener listener) => new Listener(this, listener);

    /// <summary>The port's first middleware. It stops counting the connection once its socket is closed.</summary>
    public ConnectionDelegate Wrap(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            var closing = connection.DisposeAsync().AsTask();
            await closing.WaitAsync(Linger).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Decrement(ref _open);
            if (!closing.IsCompleted) connection.Abort();
            await closing.ConfigureAwait(false);
        }
    };

    private async ValueTask<ConnectionContext?> AcceptAsync(IConnectionListener listener, CancellationToken cancellation)
    {
        while (await listener.AcceptAsync(cancellation).ConfigureAwait(false) is { } connection)
        {
            if (Interlocked.Increment(ref _open) <= connectionsMax()) return connection;
            Interlocked.Decrement(ref _open);
            metrics.ConnectionRejected();
            // Closing sends it. A flush could throw for a client that has gone, and that would end the port.
            connection.Transport.Output.Write(refusal);
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        return null;
    }

    private sealed class Listener(ConnectionGate gate, IConnectionListener inner) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            gate.AcceptAsync(inner, cancellationToken);

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
