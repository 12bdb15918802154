using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;

namespace Cluster.LifeApplications;

/// <summary>
/// Behaves as most Redis libraries do by default: each lane keeps its connection whatever the replies are, and opens a new one when that
/// closes or stays silent.
/// </summary>
internal sealed class PlainShop(Access access) : IShop
{
    private const string Orders = "shop:plain-orders";

    /// <summary>Longer than write-timeout, so that a working node replies first.</summary>
    private static readonly TimeSpan ReplyLimit = TimeSpan.FromSeconds(6);

    private readonly ConcurrentDictionary<int, RespClient> _connections = [];
    private int _attempts;

    public static Outcome OutcomeOf(Reply error) =>
        error.IsDefiniteRefusal ? Outcome.Refused : error.IsUnknownOutcome ? Outcome.Unknown : Outcome.Wrong;

    public Task OpenAsync() => Task.CompletedTask;

    public async Task OrderAsync(int lane, string order)
    {
        if (!_connections.TryRemove(lane, out var connection)) connection = await ConnectAsync();
        Reply reply;
        try
        {
            reply = await connection.CallAsync("RPUSH", Orders, order);
        }
        catch
        {
            connection.Dispose();
            throw;
        }

        _connections[lane] = connection;
        if (reply.Kind == ReplyKind.Error) throw new ErrorReplyException(reply);
    }

    public Outcome OutcomeOf(Exception failure) => failure switch
    {
        ErrorReplyException error => OutcomeOf(error.Reply),
        IOException or SocketException or TimeoutException or OperationCanceledException => Outcome.Unknown,
        _ => Outcome.Wrong,
    };

    public async Task<IEnumerable<string>> AnswerAsync(string request)
    {
        using var connection = await ConnectAsync();
        var reply = await connection.CallAsync("LRANGE", Orders, "0", "-1");
        return reply.Items?.Select(order => order.Text) ?? throw new ErrorReplyException(reply);
    }

    private async Task<RespClient> ConnectAsync()
    {
        string host = access.Hosts[Interlocked.Increment(ref _attempts) % access.Hosts.Length];
        var endpoint = new IPEndPoint((await Dns.GetHostAddressesAsync(host))[0], Access.RespPort);
        var connection = await RespClient.ConnectAsync(endpoint, Trust.Of(access.Authority, host), ReplyLimit);
        return await connection.SignInAsync(access.User, access.Password);
    }

    private sealed class ErrorReplyException(Reply reply) : Exception(reply.ToString())
    {
        public Reply Reply => reply;
    }
}
