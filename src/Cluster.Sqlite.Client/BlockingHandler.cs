using System.Net.Sockets;
using System.Security.Authentication;
using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Sends HTTP requests on the caller's thread alone. The runtime's handler needs its pool even for a blocking request: to open a
/// connection, and to read ahead. Here only timeouts need it. Any thread.
/// </summary>
/// <param name="trust">Null for plain HTTP.</param>
internal sealed class BlockingHandler(NodeTrust? trust, TimeSpan connectTimeout) : HttpMessageHandler
{
    /// <summary>The idle time is shorter than a node's, which would otherwise close a connection under a request.</summary>
    private const int IdleMillis = 20_000, LifetimeMillis = 300_000;

    /// <summary>The one that was used last is at the end.</summary>
    private readonly List<(BlockingConnection Connection, long Until)> _idle = [];
    private bool _isSweeping;

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var url = request.RequestUri!;
        var idle = TakeIdle(BlockingConnection.OriginOf(url));
        var connection = idle ?? new(url);
        try
        {
            using var unblock = cancellationToken.Register(connection.Dispose);
            if (idle is null) connection.Open(trust, connectTimeout);
            return connection.Exchange(request, GiveBack);
        }
        catch (Exception error) when (error is IOException or SocketException or AuthenticationException or ObjectDisposedException)
        {
            connection.Dispose();
            cancellationToken.ThrowIfCancellationRequested();

            // The node may just have closed an idle connection. A request without a body changes nothing, so it can go again.
            if (idle is not null && request.Content is null) return Send(request, cancellationToken);
            throw new HttpRequestException(error.Message, error);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        throw new NotSupportedException("This handler only blocks.");

    protected override void Dispose(bool disposing)
    {
        if (disposing) CloseIdle(until: long.MaxValue);
        base.Dispose(disposing);
    }

    private BlockingConnection? TakeIdle(string origin)
    {
        lock (_idle)
        {
            while (_idle.FindLastIndex(one => one.Connection.Origin == origin) is >= 0 and var at)
            {
                var (connection, until) = _idle[at];
                _idle.RemoveAt(at);
                if (Environment.TickCount64 < until && connection.IsQuiet) return connection;
                connection.Dispose();
            }

            return null;
        }
    }

    private void GiveBack(BlockingConnection connection)
    {
        lock (_idle)
        {
            _idle.Add((connection, Math.Min(Environment.TickCount64 + IdleMillis, connection.OpenedAt + LifetimeMillis)));
            if (_isSweeping) return;
            _isSweeping = true;
        }

        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow()) _ = SweepAsync();
    }

    private async Task SweepAsync()
    {
        do await Task.Delay(IdleMillis / 4).ConfigureAwait(false);
        while (CloseIdle(until: Environment.TickCount64));
    }

    /// <summary>Closes those that are due by that time. False if none is left.</summary>
    private bool CloseIdle(long until)
    {
        lock (_idle)
        {
            foreach (var one in _idle)
                if (one.Until <= until) one.Connection.Dispose();
            _idle.RemoveAll(one => one.Until <= until);
            _isSweeping = _idle.Count > 0;
            return _isSweeping;
        }
    }
}
