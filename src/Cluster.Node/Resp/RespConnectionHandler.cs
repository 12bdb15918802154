using Cluster.Actors.Dispatch;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Resp;

/// <summary>Kestrel's connection handler for RESP.</summary>
internal sealed class RespConnectionHandler(RespServices services, ILoggerFactory logs) : ConnectionHandler
{
    /// <summary>If startup takes longer than this, a waiting client gets LOADING.</summary>
    private static readonly TimeSpan AdmissionWaitMax = TimeSpan.FromSeconds(15);

    private readonly ILogger _log = logs.CreateLogger("clients");

    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        var session = services.NewSession(connection.RemoteEndPoint, connection.LocalEndPoint);
        services.Metrics.ConnectionOpened();
        services.Clients.Add(session);
        try
        {
            var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
                ?? CancellationToken.None;
            await services.Admission.WaitAsync(AdmissionWaitMax, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var client = new RespConnection(services, session, connection.Transport, connection.Features.Get<WorkLoop>());
            await client.RunAsync(stopping).ConfigureAwait(false);
            await WorkLoop.LeaveAsync(); // The log may block.
            if (client.EvictedBecause is not { } reason) return;
            _log.LogWarning("closed the connection of {Client}: {Reason}", session.Remote, reason);
            if (client.IsAbandoned) connection.Abort();
        }
        catch (Exception e) when (e is IOException or ConnectionAbortedException)
        {
            // The client has disconnected.
        }
        finally
        {
            services.Clients.Remove(session);
        }
    }
}
