using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Cluster.Node.Hosting;

/// <summary>Where clients connect, as opposed to operators.</summary>
internal sealed class ClientEndPoint(IPEndPoint address) : IPEndPoint(address.Address, address.Port);

/// <summary>
/// Kestrel's sockets, with one more ability: the port of clients can be closed long before the connections are. A node that leaves
/// serves whom it has until its shards have other leaders, but nobody new. Kestrel closes both in one go.
/// </summary>
internal sealed class ClientTransports(ConnectionGate clients, ConnectionGate http, ILoggerFactory logs) : IConnectionListenerFactory
{
    private IConnectionListener? _clients;

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        // A client's connection never blocks, so it can run on the thread that has received or that has its reply.
        var options = endpoint is ClientEndPoint
            ? new SocketTransportOptions { UnsafePreferInlineScheduling = true, WaitForDataBeforeAllocatingBuffer = false }
            : new SocketTransportOptions();
        var sockets = new SocketTransportFactory(Options.Create(options), logs);
        var listener = await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        if (endpoint is ClientEndPoint) _clients = listener;
        return (endpoint is ClientEndPoint ? clients : http).Limit(listener);
    }

    /// <summary>Kestrel finds its listener at its end, as after an unbinding of its own.</summary>
    public ValueTask StopAcceptingAsync() => _clients?.UnbindAsync() ?? ValueTask.CompletedTask;
}
