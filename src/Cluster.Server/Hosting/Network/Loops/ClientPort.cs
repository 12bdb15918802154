using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Cluster.Actors.Dispatch;
using Cluster.Server.Redis;
using Cluster.Shards.Threads;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting.Network.Loops;

/// <summary>
/// The port for Redis clients. One thread accepts them and spreads them over the event loops. A client above the limit is closed before
/// the next one is accepted, so a burst cannot use up the file descriptors.
/// </summary>
internal sealed class ClientPort
{
    private const int Backlog = 512;
    private const string CannotAccept = "no client can be accepted";

    /// <summary>The pause after a failed accept. Without file descriptors the next one would fail at once.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    /// <summary>If startup takes longer than this, a waiting client gets LOADING.</summary>
    public static readonly TimeSpan AdmissionWaitMax = TimeSpan.FromSeconds(15);

    /// <summary>A connection that was reset still waits for its shards. The stop does not.</summary>
    private static readonly TimeSpan AbortTime = TimeSpan.FromSeconds(1);

    private readonly Socket _listener;
    private readonly RespServices _services;
    private readonly Func<SslStreamCertificateContext>? _certificate;
    private readonly ILogger _log;
    private readonly IDisposable _loops;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<LoopConnection, bool> _connections = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The connections, and one for the thread that accepts.</summary>
    private int _open = 1;

    private volatile bool _isClosed;

    /// <param name="certificate">Null without TLS. It is asked for each connection, so a renewal needs no restart.</param>
    /// <exception cref="SocketException">It cannot listen there.</exception>
    public ClientPort(IPEndPoint address, RespServices services, Func<SslStreamCertificateContext>? certificate, ILogger log)
    {
        _listener = SocketTransportOptions.CreateDefaultBoundListenSocket(address);
        _listener.Listen(Backlog);
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        (_services, _certificate, _log, _loops) = (services, certificate, log, EventLoops.Acquire());
        new Thread(Accept) { IsBackground = true, Name = "client-port" }.UnsafeStart();
    }

    public int Port { get; }

    /// <summary>Existing connections stay open: a stopping node serves them until its shards have new leaders.</summary>
    public void StopAccepting()
    {
        _isClosed = true;
        _listener.Dispose();
    }

    /// <summary>Closes each connection once it has its replies, and resets those that are left at <paramref name="abort"/>.</summary>
    public async Task StopAsync(CancellationToken abort)
    {
        StopAccepting();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _ended.Task.WaitAsync(abort).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (connection, _) in _connections) connection.Abort();
        await _ended.Task.WaitAsync(AbortTime, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _loops.Dispose();
    }

    private void Accept()
    {
        for (bool hasFailed = false; !_isClosed;)
        {
            Socket? client = null;
            try
            {
                Admit(client = _listener.Accept());
                if (hasFailed) _services.Failures.Note(CannotAccept, cause: null);
                hasFailed = false;
            }
            catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException or OutOfMemoryException)
            {
                client?.Dispose();
                bool hasGone = e is SocketException error && (client is not null || error.SocketErrorCode == SocketError.ConnectionAborted);
                if (hasGone || _isClosed) continue;
                if (!hasFailed) _log.LogWarning("cannot accept a client: {Reason}", e.Message);
                _services.Failures.Note(CannotAccept, e.Message);
                hasFailed = true;
                Thread.Sleep(RetryAfter);
            }
        }

        Leave();
    }

    private void Admit(Socket client)
    {
        var (limits, remote, local) = (_services.Guard.Limits, client.RemoteEndPoint, client.LocalEndPoint);
        KeepAlive.Enable(client, limits.KeepAlive);
        var connection = new LoopConnection(client, EventLoops.Next());
        if (Volatile.Read(ref _open) > limits.ConnectionsMax)
        {
            _services.Metrics.ConnectionRejected();
            if (_certificate is null) client.Send("-ERR max number of clients reached\r\n"u8, SocketFlags.None, out _);
            connection.Dispose();
            return;
        }

        _connections[connection] = true;
        Interlocked.Increment(ref _open);
        _ = ServeAsync(connection, remote, local);
    }

    private async Task ServeAsync(LoopConnection connection, EndPoint? remote, EndPoint? local)
    {
        try
        {
            await new ClientPoolSwitch(isNeeded: true);
            if (_certificate is not null) await connection.EncryptAsync(_certificate(), _stopping.Token).ConfigureAwait(false);
            await RunSessionAsync(connection, _services.Sessions.Create(remote, local)).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await WorkLoop.LeaveAsync(); // The log may block.
            bool isRoutine = e is IOException or AuthenticationException or OperationCanceledException or ObjectDisposedException;
            _log.Log(isRoutine ? LogLevel.Debug : LogLevel.Error, e, "the connection of {Client} has failed", remote);
        }
        finally
        {
            _connections.TryRemove(connection, out _);
            connection.Dispose();
            Leave();
        }
    }

    private async Task RunSessionAsync(LoopConnection connection, ClientSession session)
    {
        _services.Metrics.ConnectionOpened();
        if (_services.Roles is not null) session.ProbeWhenSilent = connection.ProbeWhenSilent;
        _services.Clients.Add(session);
        try
        {
            await _services.Admission.WaitAsync(AdmissionWaitMax, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var client = new RespConnection(_services, session, connection, connection.Loop);
            await client.RunAsync(_stopping.Token).ConfigureAwait(false);
            await WorkLoop.LeaveAsync(); // The log may block.
            if (client.EvictedBecause is not { } reason) return;
            _log.LogWarning("closed the connection of {Client}: {Reason}", session.Remote, reason);
            if (client.IsAbandoned) connection.Abort();
        }
        finally
        {
            _services.Clients.Remove(session);
        }
    }

    private void Leave()
    {
        if (Interlocked.Decrement(ref _open) == 0) _ended.SetResult();
    }
}
