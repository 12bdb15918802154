using System.Net;
using System.Net.Sockets;
using Cluster.Server.Settings;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Cluster.Server.Http.Serving;

/// <summary>
/// Kestrel for a node or a replicator. It has no host, so it reads no configuration, URLs or logging filters of an application around it,
/// and handles no signals.
/// </summary>
internal sealed class HttpServer(KestrelServer server, RequestDelegate handle) : IHttpApplication<HttpContext>, IAsyncDisposable
{
    public static KestrelServerOptions NewOptions()
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        options.ConfigureEndpointDefaults(listen => listen.Protocols = HttpProtocols.Http1);
        return options;
    }

    public static async Task<HttpServer> StartAsync(
        KestrelServerOptions options, IConnectionListenerFactory transport, RequestDelegate handle, ILoggerFactory logs)
    {
        var kestrel = new KestrelServer(Options.Create(options), transport, logs);
        var started = new HttpServer(kestrel, handle);
        await kestrel.StartAsync(started, CancellationToken.None).ConfigureAwait(false); // It disposes itself if it fails.
        return started;
    }

    /// <summary>Serves small requests on one socket.</summary>
    public static async Task<IAsyncDisposable> StartAsync(EndPoint address, RequestDelegate handle, Func<EndPoint, Socket>? bind = null)
    {
        var (options, sockets, logs) = (NewOptions(), new SocketTransportOptions(), NullLoggerFactory.Instance);
        (options.Limits.MaxRequestBodySize, options.Limits.MaxConcurrentConnections) = (1 << 20, 4096);
        options.Listen(address);
        if (bind is not null) sockets.CreateBoundListenSocket = bind;
        try
        {
            return await StartAsync(options, new SocketTransportFactory(Options.Create(sockets), logs), handle, logs).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new SettingsException($"cannot listen on {address}: {e.GetBaseException().Message}", e);
        }
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context) => handle(context);

    public void DisposeContext(HttpContext context, Exception? exception)
    {
        // The context holds nothing, and Kestrel logs the exception.
    }

    /// <param name="abort">Ends the wait for open connections.</param>
    public Task StopAsync(CancellationToken abort) => server.StopAsync(abort);

    public async ValueTask DisposeAsync()
    {
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await StopAsync(soon.Token).ConfigureAwait(false);
    }
}
