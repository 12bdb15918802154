using System.Net;
using System.Text;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using ClusterConnections;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Hosting.Network;

/// <summary>
/// Limits the sockets of the HTTP port (docs/design/clients.md). Near the limit, each new connection closes the one that is idle longest.
/// Invariants:
///   I1 a burst cannot use up the file descriptors, because at the limit the next connection waits in the backlog;
///   I2 requests other than probes never fill all connections, so one can always be closed for a probe;
///   I3 the refusal is sent only where no request has run that a client could take it for the reply to.
/// </summary>
internal sealed class ConnectionGate(int connectionsMax, RespMetrics metrics)
{
    /// <summary>A new connection has this long to send its first request, and a closing one to take its last bytes.</summary>
    private const int GraceMillis = 1000;

    private const string Refusal =
        $$"""{"error":"the request was not run: the node is at cluster.http.max-connections","code":"{{HttpErrorCode.Unavailable}}"}""";

    /// <summary>How long a finished connection may take to read its last bytes while there is room.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RoomPoll = TimeSpan.FromMilliseconds(5);

    private static readonly byte[] Farewell = Encoding.ASCII.GetBytes(
        $"HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\n{HttpErrorCode.Header}: {HttpErrorCode.Unavailable}\r\n"
        + $"Content-Type: application/json\r\nContent-Length: {Refusal.Length}\r\n\r\n{Refusal}");

    /// <summary>So many connections may be closing, and as many are kept free of requests.</summary>
    private readonly int _spare = Math.Clamp(connectionsMax / 16, 1, 32);

    /// <summary>The longest idle first. It is also the lock.</summary>
    private readonly LinkedList<Place> _idle = [];
    private int _open, _closing, _requests;

    public IConnectionListener Limit(IConnectionListener listener) => new Listener(this, listener);

    /// <summary>The port's first middleware. It stops counting the connection once its socket is closed.</summary>
    public ConnectionDelegate Wrap(ConnectionDelegate next) => async connection =>
    {
        var place = new Place(connection);
        connection.Features.Set(place);
        lock (_idle) _idle.AddLast(place.Node);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            var closing = connection.DisposeAsync().AsTask();
            await closing.WaitAsync(Linger).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Forget(place);
            if (!closing.IsCompleted) connection.Abort();
            await closing.ConfigureAwait(false);
        }
    };

    /// <summary>The port's last middleware, inside TLS. A request that crosses the closing of its connection gets the refusal.</summary>
    public static ConnectionDelegate SayFarewell(ConnectionDelegate next) => async connection =>
    {
        var place = connection.Features.GetRequiredFeature<Place>();
        place.SpeaksHttp = true;
        await next(connection).ConfigureAwait(false);
        if (!place.IsClosing || place.MayOweBytes) return; // I3
        try
        {
            await connection.Transport.Output.WriteAsync(Farewell).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client has gone.
        }
    };

    /// <summary>Precedes all routes. A request from a link has no place, and is not counted.</summary>
    public RequestDelegate Admit(RequestDelegate next) =>
        context => context.Features.Get<Place>() is { } place ? RunAsync(context, place, next) : next(context);

    private static async Task CloseAsync(Place place)
    {
        if (place.SpeaksHttp)
        {
            place.Lifetime.RequestClose();
            await Task.Delay(GraceMillis).ConfigureAwait(false);
        }

        if (!place.IsClosed) place.Connection.Abort();
    }

    private async Task RunAsync(HttpContext context, Place place, RequestDelegate next)
    {
        int weight = context.Request.Path.StartsWithSegments("/health", StringComparison.Ordinal) ? 0 : 1;
        if (!TryBegin(place, weight))
        {
            metrics.ConnectionRejected();
            context.Response.Headers.Connection = "close";
            context.Response.Headers[HttpErrorCode.Header] = HttpErrorCode.Unavailable;
            await context.ReplyAsync(StatusCodes.Status429TooManyRequests, Refusal, HttpExchange.JsonType).ConfigureAwait(false);
            return;
        }

        try
        {
            await next(context).ConfigureAwait(false);
            place.MayOweBytes = context.RequestAborted.IsCancellationRequested;
        }
        finally
        {
            lock (_idle)
            {
                _requests -= weight;
                if (!place.IsClosing) _idle.AddLast(place.Node);
            }
        }
    }

    private bool TryBegin(Place place, int weight)
    {
        lock (_idle)
        {
            place.MayOweBytes = true;
            place.KeptUntil = 0;
            if (weight > 0 && (place.IsClosing || _requests >= connectionsMax - 2 * _spare)) return false; // I2
            _requests += weight;
            if (!place.IsClosing) _idle.Remove(place.Node);
            return true;
        }
    }

    private void Forget(Place place)
    {
        lock (_idle)
        {
            place.IsClosed = true;
            _open--;
            if (place.IsClosing) _closing--;
            else _idle.Remove(place.Node);
        }
    }

    private async ValueTask<ConnectionContext?> AcceptAsync(IConnectionListener listener, CancellationToken cancellation)
    {
        if (await listener.AcceptAsync(cancellation).ConfigureAwait(false) is not { } connection) return null;
        while (true)
        {
            if (TakeSurplus() is { } surplus) _ = CloseAsync(surplus);
            lock (_idle)
            {
                if (_open < connectionsMax) // I1
                {
                    _open++;
                    return connection;
                }
            }

            await Task.Delay(RoomPoll, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Null while there is room, or no connection may be closed.</summary>
    private Place? TakeSurplus()
    {
        lock (_idle)
        {
            if (_open - _closing < connectionsMax - _spare) return null;
            long now = Environment.TickCount64;
            if (_idle.FirstOrDefault(place => place.KeptUntil <= now) is not { } longest) return null;
            _idle.Remove(longest.Node);
            longest.IsClosing = true;
            _closing++;
            return longest;
        }
    }

    private sealed class Place
    {
        public Place(ConnectionContext connection)
        {
            Connection = connection;
            Lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
            Node = new(this);
        }

        public ConnectionContext Connection { get; }

        public IConnectionLifetimeNotificationFeature Lifetime { get; }

        public LinkedListNode<Place> Node { get; }

        public long KeptUntil { get; set; } = Environment.TickCount64 + GraceMillis;

        /// <summary>False before the end of a TLS handshake.</summary>
        public bool SpeaksHttp { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        /// <summary>Its last reply may be incomplete, so that further bytes would count as a part of it.</summary>
        public bool MayOweBytes { get; set; }

        public bool IsClosing { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public bool IsClosed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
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
