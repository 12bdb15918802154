using System.Net;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Hosting;

/// <summary>The client port without TLS. It spreads its connections over the event loops.</summary>
internal sealed class LoopListener : IConnectionListener
{
    private const int Backlog = 512;

    /// <summary>The pause after a failed accept. Without file descriptors the next one would fail at once.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly Socket _socket;
    private readonly Func<EventLoop> _nextLoop;
    private readonly ILogger _log;
    private bool _hasFailed;

    /// <exception cref="AddressInUseException">Another program listens there.</exception>
    public LoopListener(EndPoint address, Func<EventLoop> nextLoop, ILogger log)
    {
        try
        {
            _socket = SocketTransportOptions.CreateDefaultBoundListenSocket(address);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(e.Message, e);
        }

        _socket.Listen(Backlog);
        (EndPoint, _nextLoop, _log) = (_socket.LocalEndPoint!, nextLoop, log);
    }

    public EndPoint EndPoint { get; }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            Socket? client = null;
            try
            {
                client = await _socket.AcceptAsync(cancellationToken).ConfigureAwait(false);
                var connection = new LoopConnection(client, _nextLoop());
                _hasFailed = false;
                return connection;
            }
            catch (Exception e) when (e is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                client?.Dispose();
                return null;
            }
            catch (SocketException e) when (client is not null || e.SocketErrorCode == SocketError.ConnectionAborted)
            {
                client?.Dispose(); // It has gone already.
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                client?.Dispose();
                if (!_hasFailed) _log.LogWarning("cannot accept a client: {Reason}", e.Message);
                _hasFailed = true;
                await Task.Delay(RetryAfter, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _socket.Dispose();
        return ValueTask.CompletedTask;
    }
}
