using System.Net;
using Cluster.Actors.Dispatch;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Cluster.Node.Hosting;

/// <summary>Distinguishes the RESP endpoint from the HTTP endpoint.</summary>
internal sealed class ClientEndPoint(IPEndPoint address, bool hasTls) : IPEndPoint(address.Address, address.Port)
{
    public bool HasTls => hasTls;
}

/// <summary>
/// The sockets of both ports. Clients without TLS are served by event loops, and everything else by Kestrel's socket transport.
/// The client port can close before its connections: a stopping node serves existing clients until its shards have new leaders.
/// </summary>
internal sealed class ClientTransports(ConnectionGate clients, ConnectionGate http, ILoggerFactory logs) : IConnectionListenerFactory
{
    private IConnectionListener? _clients;

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is ClientEndPoint { HasTls: false })
            return clients.Limit(_clients = new LoopListener(endpoint, EventLoops.Next, logs.CreateLogger("clients")));

        // A client connection never blocks, so it can run inline on the thread that received its input or produced its reply.
        var options = endpoint is ClientEndPoint
            ? new SocketTransportOptions { UnsafePreferInlineScheduling = true, WaitForDataBeforeAllocatingBuffer = false }
            : new SocketTransportOptions();
        var sockets = new SocketTransportFactory(Options.Create(options), logs);
        var listener = await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        if (endpoint is ClientEndPoint) _clients = listener;
        return (endpoint is ClientEndPoint ? clients : http).Limit(listener);
    }

    /// <summary>Kestrel sees the listener end, as if it had unbound it itself.</summary>
    public ValueTask StopAcceptingAsync() => _clients?.UnbindAsync() ?? ValueTask.CompletedTask;
}
