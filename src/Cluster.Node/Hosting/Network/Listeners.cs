using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Node.Configuration;
using Cluster.Node.Http;
using Cluster.Node.Resp;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Endpoint = Cluster.Node.Configuration.Endpoint;

namespace Cluster.Node.Hosting;

/// <summary>
/// The two ports for clients and operators, on one Kestrel. It runs without a host, which saves start-up time and memory.
/// </summary>
internal sealed class Listeners : IAsyncDisposable
{
    private static readonly TimeSpan CloseTime = TimeSpan.FromSeconds(1);

    /// <summary>Well within the time that the shipped service files give a stop.</summary>
    private static readonly TimeSpan ReplyWaitMax = TimeSpan.FromSeconds(30);

    private readonly KestrelServer _server;
    private readonly RespServices _resp;
    private readonly IDisposable?[] _owned;
    private readonly ClientTransports _transports;

    private Listeners(
        KestrelServer server, RespServices resp, ClientTransports transports, IDisposable?[] owned, int respPort, int httpPort)
    {
        _server = server;
        _resp = resp;
        _transports = transports;
        _owned = owned;
        RespPort = respPort;
        HttpPort = httpPort;
    }

    public int RespPort { get; }

    public int HttpPort { get; }

    /// <exception cref="SettingsException">An address cannot be listened on.</exception>
    public static async Task<Listeners> StartAsync(ClusterSettings settings, RespServices resp, NodeHealth health, ILoggerFactory logs)
    {
        var respAddress = Resolve("cluster.resp.host", settings.Resp);
        var httpAddress = Resolve("cluster.http.host", settings.Http);
        ListenOptions? respOptions = null;
        ListenOptions? httpOptions = null;

        var (clientGate, httpGate) = LimitClients(settings, resp);
        var transports = new ClientTransports(clientGate, httpGate, logs);
        var kestrel = new KestrelServerOptions { AddServerHeader = false };
        var tlsServices = settings.RespTls || settings.EnableSsl ? AddTlsServices(kestrel, logs) : null;
        kestrel.Listen(new ClientEndPoint(respAddress, settings.RespTls), listen =>
        {
            respOptions = listen;
            listen.Use(clientGate.Wrap);
            // New connections get the current certificate. Open ones are not affected by a renewal.
            if (settings.RespTls) UseTlsForClients(listen, health);
            listen.Run(new RespConnectionHandler(resp, logs).OnConnectedAsync);
        });
        kestrel.Listen(httpAddress, listen =>
        {
            httpOptions = listen;
            listen.Use(httpGate.Wrap);
            listen.Protocols = HttpProtocols.Http1;
            if (settings.EnableSsl) OfferTlsForHttp(listen, health);
        });

        var server = new KestrelServer(Options.Create(kestrel), transports, logs);
        var topology = new TopologyGatherer(resp.NodeId, resp.Topology, settings.Secret);
        var slots = new SlotsEndpoint(resp, settings.Secret);
        var archive = new ArchiveGatherer(resp, settings.Secret);
        var guard = new HttpGuard(settings.Secret, !SettingsRules.IsLoopback(settings.Http.Host), new BrowserGuard(settings));
        var endpoints = new HttpEndpoints(resp, health, topology, slots, archive, guard);
        var loops = EventLoops.Acquire();
        try
        {
            await server.StartAsync(new HttpApplication(endpoints), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            server.Dispose();
            tlsServices?.Dispose();
            loops.Dispose();
            throw Occupied(e, settings);
        }

        var ticks = new Timer(_ => Tick(resp), null, ClientGuard.TickInterval, ClientGuard.TickInterval);
        IDisposable?[] owned = [topology, slots, archive, ticks, tlsServices, loops];
        return new Listeners(server, resp, transports, owned, respOptions!.IPEndPoint!.Port, httpOptions!.IPEndPoint!.Port);
    }

    /// <summary>Existing connections stay open.</summary>
    public ValueTask StopAcceptingClientsAsync() => _transports.StopAcceptingAsync();

    /// <summary>Waits for commands that are slow at their shards. Their clients could not tell the outcome from a reset.</summary>
    public async ValueTask DisposeAsync()
    {
        using var abort = new CancellationTokenSource();
        var stopped = _server.StopAsync(abort.Token);
        var limit = CloseTime + (_resp.WriteTimeout < ReplyWaitMax ? _resp.WriteTimeout : ReplyWaitMax);
        for (var waited = TimeSpan.Zero; waited <= limit && !stopped.IsCompleted; waited += CloseTime)
        {
            // A reply that has just come needs time to leave, and a command that was being parsed is seen only afterwards.
            bool owed = OwesReplies();
            await Task.WhenAny(stopped, Task.Delay(CloseTime)).ConfigureAwait(false);
            if (!owed && !OwesReplies()) break;
        }

        await abort.CancelAsync().ConfigureAwait(false);
        await stopped.ConfigureAwait(false);
        _server.Dispose();
        foreach (var owned in _owned) owned?.Dispose();
    }

    private bool OwesReplies() => _resp.Clients.All.Any(client => client.Connection is { OwesReply: true });

    private static void Tick(RespServices resp)
    {
        resp.Guard.Tick();
        resp.Pause.EndIfDue(resp.Clients);
    }

    private static (ConnectionGate Clients, ConnectionGate Http) LimitClients(ClusterSettings settings, RespServices resp)
    {
        long descriptors = ConnectionCapacity.DescriptorsOfProcess();
        var capacity = ConnectionCapacity.Of(settings.ClientLimits.ConnectionsMax, settings.Shards, descriptors);
        resp.Guard = new ClientGuard(settings.ClientLimits with { ConnectionsMax = capacity.Clients })
        {
            ConnectionCapacity = ConnectionCapacity.Of(int.MaxValue, settings.Shards, descriptors).Clients,
        };
        byte[] toClient = settings.RespTls ? [] : [.. "-ERR max number of clients reached\r\n"u8];
        byte[] toHttp = [.. "HTTP/1.1 503 Too Many Connections\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8];
        return (new ConnectionGate(() => resp.Guard.Limits.ConnectionsMax, toClient, resp.Metrics),
            new ConnectionGate(() => capacity.Http, toHttp, resp.Metrics));
    }

    // These are methods of their own so that a node without TLS does not load its libraries.
    private static void UseTlsForClients(ListenOptions listen, NodeHealth health) =>
        listen.UseHttps(TlsOf(() => health.Certificate!.Chain));

    private static void OfferTlsForHttp(ListenOptions listen, NodeHealth health) =>
        OptionalTls.Use(listen, TlsOf(() => health.PeerTls!.Certificate), () => health.PeerTls is not null);

    private static TlsHandshakeCallbackOptions TlsOf(Func<SslStreamCertificateContext> certificate) => new()
    {
        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions { ServerCertificateContext = certificate() }),
    };

    private static SettingsException Occupied(Exception e, ClusterSettings settings)
    {
        string key = e.Message.Contains($":{settings.Http.Port}", StringComparison.Ordinal)
            && !e.Message.Contains($":{settings.Resp.Port}", StringComparison.Ordinal)
            ? "cluster.http"
            : "cluster.resp";
        var endpoint = key == "cluster.http" ? settings.Http : settings.Resp;
        return e.InnerException is AddressInUseException
            ? new SettingsException($"{key}.port: {endpoint.Host}:{endpoint.Port} is in use by another program", e)
            : new SettingsException($"{key}: cannot listen on {endpoint.Host}:{endpoint.Port}: {e.Message}", e);
    }

    private static IPEndPoint Resolve(string key, Endpoint endpoint)
    {
        if (IPAddress.TryParse(endpoint.Host, out var address)) return new IPEndPoint(address, endpoint.Port);
        try
        {
            var addresses = Dns.GetHostAddresses(endpoint.Host);
            var first = Array.Find(addresses, a => a.AddressFamily == AddressFamily.InterNetwork) ?? addresses[0];
            return new IPEndPoint(first, endpoint.Port);
        }
        catch (Exception e) when (e is SocketException or ArgumentException or IndexOutOfRangeException)
        {
            throw new SettingsException($"{key}: expected an address of this machine, got '{endpoint.Host}'", e);
        }
    }

    /// <summary>Kestrel's TLS needs services that only a host can register. That host is never started.</summary>
    private static IDisposable? AddTlsServices(KestrelServerOptions kestrel, ILoggerFactory logs)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(logs);
        builder.WebHost.UseKestrelCore();
        kestrel.ApplicationServices = builder.Build().Services;
        return kestrel.ApplicationServices as IDisposable;
    }

    private sealed class HttpApplication(HttpEndpoints endpoints) : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

        public Task ProcessRequestAsync(HttpContext context) => endpoints.HandleAsync(context);

        public void DisposeContext(HttpContext context, Exception? exception)
        {
            // The context holds nothing, and Kestrel logs the exception.
        }
    }
}
