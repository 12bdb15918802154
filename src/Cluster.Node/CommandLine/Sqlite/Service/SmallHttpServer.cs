using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Node.Configuration;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>Kestrel on one address. It has no host and no service container, which would cost a replicator's process megabytes.</summary>
internal sealed class SmallHttpServer(KestrelServer server, RequestDelegate handle) : IHttpApplication<HttpContext>, IAsyncDisposable
{
    public const string PlainText = "text/plain; charset=utf-8";

    public static async Task<IAsyncDisposable> StartAsync(EndPoint address, RequestDelegate handle, Func<EndPoint, Socket>? bind = null)
    {
        var options = new KestrelServerOptions { AddServerHeader = false };
        (options.Limits.MaxRequestBodySize, options.Limits.MaxConcurrentConnections) = (1 << 20, 4096);
        options.Listen(address, listen => listen.Protocols = HttpProtocols.Http1);
        var transport = new SocketTransportOptions();
        if (bind is not null) transport.CreateBoundListenSocket = bind;
        var logs = NullLoggerFactory.Instance;
        var server = new KestrelServer(Options.Create(options), new SocketTransportFactory(Options.Create(transport), logs), logs);
        var application = new SmallHttpServer(server, handle);
        try
        {
            await server.StartAsync(application, CancellationToken.None).ConfigureAwait(false);
            return application;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new SettingsException($"cannot listen on {address}: {e.GetBaseException().Message}", e);
        }
    }

    public static Task ReplyAsync(HttpContext context, int status, string type, string body)
    {
        var response = context.Response;
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, type, Encoding.UTF8.GetByteCount(body));
        return response.WriteAsync(body);
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context) => handle(context);

    public void DisposeContext(HttpContext context, Exception? exception) => ((DefaultHttpContext)context).Uninitialize();

    public async ValueTask DisposeAsync()
    {
        using var soon = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await server.StopAsync(soon.Token).ConfigureAwait(false);
    }
}
