using System.Net;
using Cluster.Platform.Memory;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Cluster.Server.Hosting.Network;

/// <summary>Kestrel gets its connections from the HTTP port, from the data folder's socket, and from the links to other nodes.</summary>
internal sealed class HttpTransports(ConnectionGate gate, ILoggerFactory logs) : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is LinkListener links) return links;
        if (endpoint is NodeSocket local) return await ListenAsync(local, cancellationToken).ConfigureAwait(false);
        var options = new SocketTransportOptions
        {
            MaxReadBufferSize = Math.Max(64 << 10, MemoryBudget.Scale(1 << 20)),

            // A request begins on the pool's thread that received it, and a reply leaves from the thread that wrote it. A route that
            // blocks there delays only its own connection, and none reads its body synchronously.
            UnsafePreferInlineScheduling = true,
        };
        var sockets = new SocketTransportFactory(Options.Create(options), logs);
        return gate.Limit(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>It has no gate, so the operator gets in also while the port is full.</summary>
    private ValueTask<IConnectionListener> ListenAsync(NodeSocket local, CancellationToken cancellation)
    {
        var options = new SocketTransportOptions { CreateBoundListenSocket = _ => local.Bound };
        return new SocketTransportFactory(Options.Create(options), logs).BindAsync(local.Bound.LocalEndPoint!, cancellation);
    }
}
