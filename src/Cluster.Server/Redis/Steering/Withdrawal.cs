using Cluster.Server.Api.Health;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// Sends clients to other nodes while this one is cut off (docs/design/client-steering.md). Libraries leave a server that closes their
/// connection, and do not return while it answers their first PING or ECHO with LOADING.
/// </summary>
/// <param name="isCutOff">See <see cref="ShardAvailability.IsCutOff"/>.</param>
internal sealed class Withdrawal(RespServices services, Func<bool> isCutOff)
{
    public const string Reason = "LOADING this node reaches no leader and no majority: use another node, or send READONLY for stale reads";

    /// <summary>A link that is only replaced is back sooner.</summary>
    internal const int TicksMin = 3;

    private int _ticks;
    private long _lastClientServed;
    private volatile bool _isActive;

    /// <summary>Any thread.</summary>
    public bool IsActive => _isActive;

    public void Tick()
    {
        _ticks = isCutOff() ? Math.Min(_ticks + 1, TicksMin) : 0;
        _isActive = _ticks == TicksMin;
        services.Backend?.Directory.IsWithdrawn = _isActive;
        if (_ticks == 0) _lastClientServed = services.LastClientId;
        if (!_isActive) return;
        foreach (var session in services.Clients.All)
            if (session.Connection is { } connection && MustLeave(session, connection)) connection.Close();
    }

    /// <summary>A client that came later may have no other address, so it gets the errors of its commands first.</summary>
    private bool MustLeave(ClientSession session, RespConnection connection)
    {
        if (session.ReadOnly || session.IsNeverRedirected) return false;
        if (connection.IsBlocked || connection.IsSubscribed) return true;
        if (!session.HasUsedShards && !ClientLibraries.IsStackExchange(session)) return false;
        return session.Id <= _lastClientServed || (!connection.OwesReply && connection.Usage().IdleSeconds > 0);
    }
}
