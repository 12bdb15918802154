using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Server.Api;
using Cluster.Server.Hosting.Network.Loops;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Sentinels;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Endpoint = Cluster.Server.Settings.Endpoint;

namespace Cluster.Server.Hosting.Network;

/// <summary>The ports for clients and operators.</summary>
internal sealed class Listeners : IAsyncDisposable
{
    /// <summary>Several times what an idle connection takes.</summary>
    private const int MemoryPerClient = 48 << 10;

    private static readonly TimeSpan CloseTime = TimeSpan.FromSeconds(1);

    /// <summary>Well within the time that the shipped service files give a stop.</summary>
    private static readonly TimeSpan ReplyWaitMax = TimeSpan.FromSeconds(30);

    private readonly HttpServer _server;
    private readonly RespServices _resp;
    private readonly IDisposable?[] _owned;

    /// <summary>The port for data, and that of the Sentinel if there is one.</summary>
    private readonly List<ClientPort> _clients;

    private Listeners(HttpServer server, RespServices resp, List<ClientPort> clients, IDisposable?[] owned, int httpPort)
    {
        _server = server;
        _resp = resp;
        _clients = clients;
        _owned = owned;
        HttpPort = httpPort;
    }

    public int RespPort => _clients[0].Port;

    public int HttpPort { get; }

    /// <param name="hasSocket">The node also listens on a <see cref="NodeSocket"/>.</param>
    /// <exception cref="SettingsException">An address cannot be listened on.</exception>
    public static async Task<Listeners> StartAsync(
        ClusterSettings settings, RespServices resp, NodeApi api, PeerClient peers, ILoggerFactory logs,
        NodeCertificate? certificate = null, NodeMemory? memory = null, bool hasSocket = false)
    {
        var httpAddress = Resolve("cluster.http.host", settings.Http);
        ListenOptions? httpOptions = null;

        var httpGate = LimitClients(settings, resp);
        int sentinelPort = settings.Get(RespSection.SentinelPort);
        var sentinel = sentinelPort > 0 ? Sentinel.ServicesBeside(resp, settings.Get(RespSection.SentinelMasterName)) : null;
        List<ClientPort> clients = [OpenClientPort("cluster.resp", settings.Resp.Port, resp)];
        var transports = new HttpTransports(httpGate, logs);
        var keepAlive = KeepAlive.After(() => resp.Guard.Limits.KeepAlive);
        var kestrel = HttpServer.NewOptions();
        var tlsServices = settings.EnableSsl ? AddTlsServices(kestrel, logs) : null;
        kestrel.Listen(httpAddress, listen =>
        {
            httpOptions = listen;
            listen.Use(httpGate.Wrap).Use(keepAlive);
            if (settings.EnableSsl) OfferTlsForHttp(listen, peers);
            listen.Use(ConnectionGate.SayFarewell);
        });
        kestrel.Listen(new LinkListener(peers.Links));
        var socket = hasSocket ? TryBindSocket(settings.DataDir, logs) : null;
        if (socket is not null) kestrel.Listen(socket, listen => listen.Use(NodeSocket.Serving(resp)));

        HttpServer server;
        try
        {
            if (sentinel is not null) clients.Add(OpenClientPort("cluster.sentinel", sentinelPort, sentinel));
            var handle = httpGate.Admit(SendingAway(api.Build(settings), resp));
            server = await HttpServer.StartAsync(kestrel, transports, handle, logs).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or SettingsException)
        {
            tlsServices?.Dispose();
            socket?.Dispose();
            foreach (var port in clients) await port.StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
            if (e is SettingsException) throw;
            throw Occupied(e, "cluster.http", settings.Http);
        }

        var ticks = ThreadTimers.OfSystem.CreateTimer(
            _ => Tick(resp, sentinel, memory), null, ClientGuard.TickInterval, ClientGuard.TickInterval);
        IDisposable?[] owned = [ticks, tlsServices, socket];
        return new Listeners(server, resp, clients, owned, httpOptions!.IPEndPoint!.Port);

        ClientPort OpenClientPort(string key, int port, RespServices services)
        {
            try
            {
                var address = Resolve("cluster.resp.host", settings.Resp with { Port = port });
                return new ClientPort(address, services, settings.RespTls ? () => certificate!.Chain : null, logs.CreateLogger("clients"));
            }
            catch (SocketException e)
            {
                throw Occupied(e, key, settings.Resp with { Port = port });
            }
        }
    }

    /// <summary>Existing connections stay open.</summary>
    public void StopAcceptingClients() => _clients.ForEach(port => port.StopAccepting());

    /// <summary>Waits for commands that are slow at their shards. Their clients could not tell the outcome from a reset.</summary>
    public async ValueTask DisposeAsync()
    {
        using var abort = new CancellationTokenSource();
        var stopped = Task.WhenAll([.. _clients.Select(port => port.StopAsync(abort.Token)), _server.StopAsync(abort.Token)]);
        var limit = CloseTime + (_resp.Options.WriteTimeout < ReplyWaitMax ? _resp.Options.WriteTimeout : ReplyWaitMax);
        for (var waited = TimeSpan.Zero; waited <= limit && !stopped.IsCompleted; waited += CloseTime)
        {
            // A reply that has just come needs time to leave, and a command that was being parsed is seen only afterwards.
            bool owed = OwesReplies();
            await Task.WhenAny(stopped, Task.Delay(CloseTime)).ConfigureAwait(false);
            if (!owed && !OwesReplies()) break;
        }

        await abort.CancelAsync().ConfigureAwait(false);
        await stopped.ConfigureAwait(false);
        foreach (var owned in _owned) owned?.Dispose();
    }

    private bool OwesReplies() => _resp.Clients.All.Any(client => client.Connection is { OwesReply: true });

    /// <summary>A load balancer moves a client only when that opens a new connection.</summary>
    private static RequestDelegate SendingAway(RequestDelegate handle, RespServices resp) => context =>
    {
        if (resp.Withdrawal is { IsActive: true }) context.Response.Headers.Connection = "close";
        return handle(context);
    };

    /// <summary>The node serves without it.</summary>
    private static NodeSocket? TryBindSocket(string dataFolder, ILoggerFactory logs)
    {
        try
        {
            return NodeSocket.Bind(dataFolder);
        }
        catch (IOException e)
        {
            logs.CreateLogger("node").LogWarning(
                "commands on this machine need TLS, because no socket can be made in {Folder}: {Cause}", dataFolder, e.Message);
            return null;
        }
    }

    private static void Tick(RespServices resp, RespServices? sentinel, NodeMemory? memory)
    {
        memory?.Tick(resp.Config.DataLimit.Policy.Evicts);
        resp.Statistics.Data.Tick();
        resp.Guard.Tick();
        resp.Withdrawal?.Tick();
        resp.Roles?.Tick();
        sentinel?.Guard.Tick();
        sentinel?.Sentinel!.AnnounceChange();
        resp.Pause.Tick(resp.Clients);
    }

    private static ConnectionGate LimitClients(ClusterSettings settings, RespServices resp)
    {
        // The Sentinel port takes as many clients as the port for data.
        int ports = settings.Get(RespSection.SentinelPort) > 0 ? 2 : 1;
        long descriptors = CurrentPlatform.DescriptorsMax / ports;
        int http = settings.Get(HttpSection.MaxConnections) ?? ConnectionCapacity.HttpFor(MemoryBudget.OfProcess.Plan.Bytes);
        var capacity = ConnectionCapacity.Of(settings.ClientLimits.ConnectionsMax, http, settings.Shards, descriptors);
        int clients = (int)Math.Min(capacity.Clients, MemoryBudget.OfProcess.Plan.Bytes / MemoryPerClient / ports);
        resp.Guard = new ClientGuard(settings.ClientLimits with { ConnectionsMax = clients })
        {
            ConnectionCapacity = ConnectionCapacity.Of(int.MaxValue, http, settings.Shards, descriptors).Clients,
        };
        return new ConnectionGate(capacity.Http, resp.Metrics);
    }

    // These are methods of their own so that a node without TLS does not load its libraries.
    private static void OfferTlsForHttp(ListenOptions listen, PeerClient peers) =>
        OptionalTls.Use(listen, TlsOf(() => peers.Tls!.Certificate), () => peers.Tls is not null);

    private static TlsHandshakeCallbackOptions TlsOf(Func<SslStreamCertificateContext> certificate) => new()
    {
        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions { ServerCertificateContext = certificate() }),
    };

    private static SettingsException Occupied(Exception e, string key, Endpoint endpoint) =>
        e.GetBaseException() is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
            ? new SettingsException($"{key}.port: {endpoint.Host}:{endpoint.Port} is in use by another program", e)
            : new SettingsException($"{key}: cannot listen on {endpoint.Host}:{endpoint.Port}: {e.Message}", e);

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

    /// <summary>Kestrel's TLS needs services that only a host's builder can register. No host is built.</summary>
    private static IDisposable? AddTlsServices(KestrelServerOptions kestrel, ILoggerFactory logs)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.Services.AddSingleton(logs);
        builder.WebHost.UseKestrelCore();
        kestrel.ApplicationServices = builder.Services.BuildServiceProvider();
        return kestrel.ApplicationServices as IDisposable;
    }
}
