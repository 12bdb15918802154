using System.Diagnostics;
using System.Net;
using System.Security.Authentication;
using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>
/// The way to one shard: a connection that is replaced by one to the next node when it fails. Commands are repeated whatever their
/// outcome was, so each must be idempotent, and those in flight have no order among each other.
/// </summary>
/// <param name="onRedirectedAgain">The leader has changed, or a move has parted the keys that take this route.</param>
internal sealed class Route(StoreSettings settings, CancellationToken life, Action? onRedirectedAgain = null)
{
    private const int PauseMillisMax = 250;

    private readonly Lock _lock = new();
    private Connection? _connection;
    private CancellationTokenRegistration _closing;
    private DnsEndPoint? _redirect;
    private string? _served;
    private uint _turn = (uint)Random.Shared.Next();

    /// <summary>Replicas answer its reads.</summary>
    public bool ReadsLocally { get; init; }

    /// <summary>The node of its present connection.</summary>
    public DnsEndPoint? Endpoint => _connection?.Endpoint;

    /// <exception cref="IOException">The command was refused, or its outcome is unknown after the timeout.</exception>
    /// <param name="current">Gives the route for each repetition. Commands that a move has parted must not keep redirecting one.</param>
    public async Task<Reply> CallAsync(Request request, TimeSpan? timeout = null, Func<Route>? current = null)
    {
        var (began, limit) = (Stopwatch.GetTimestamp(), timeout ?? settings.Timeout);
        for (var (route, pause) = (this, 0); ; (route, pause) = (current?.Invoke() ?? this, Math.Min(2 * pause + 5, PauseMillisMax)))
        {
            var connection = route.Connect();
            bool isAnswered = false;
            try
            {
                var reply = await connection.SendAsync(request).WaitAsync(limit / 3).ConfigureAwait(false);
                isAnswered = true;
                if (reply.Error is { } error) throw new RefusedException(error);
                route.NoteServed(connection);
                return reply;
            }
            catch (Exception failure) when (failure is IOException or TimeoutException)
            {
                bool isFinal = failure is RefusedException { IsPassing: false } or { InnerException: AuthenticationException };
                if (!isAnswered || !(isFinal || failure is RefusedException { Code: RedisCode.TryAgain })) route.Leave(connection, failure);
                if (isFinal) throw;
                if (Stopwatch.GetElapsedTime(began) >= limit)
                    throw new IOException($"No node has served the journal for {limit:g}. {connection.Node}: {failure.Message}", failure);
            }

            await Task.Delay(pause, life).ConfigureAwait(false);
        }
    }

    private void NoteServed(Connection connection)
    {
        if (connection != _connection || connection.Node == _served) return;
        if (Interlocked.Exchange(ref _served, connection.Node) is { } former && former != connection.Node)
            settings.Moved?.Invoke(former, connection.Node);
    }

    private Connection Connect()
    {
        life.ThrowIfCancellationRequested();
        lock (_lock)
        {
            if (_connection is not null) return _connection;
            _connection = new Connection(settings, _turn, _redirect, ReadsLocally);
            _closing = life.Register(_connection.Dispose);
            return _connection;
        }
    }

    private void Leave(Connection connection, Exception cause)
    {
        connection.Close(cause);
        lock (_lock)
        {
            if (_connection != connection) return;
            _closing.Unregister();
            if (_redirect is null) _turn++;
            else if (cause is RefusedException { Code: RedisCode.Moved }) onRedirectedAgain?.Invoke();
            _connection = null;
            string? leader = cause is RefusedException ? RedisError.RedirectOf(cause.Message) : null;
            _redirect = leader is null ? null : StoreSettings.ParseEndpoint(leader);
        }
    }
}
