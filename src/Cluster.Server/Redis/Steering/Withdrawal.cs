using Cluster.Server.Control.Health;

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
    private HashSet<RespConnection> _spared = [];
    private volatile bool _isActive;

    /// <summary>Any thread.</summary>
    public bool IsActive => _isActive;

    public void Tick()
    {
        _ticks = isCutOff() ? Math.Min(_ticks + 1, TicksMin) : 0;
        _isActive = _ticks == TicksMin;
        services.Backend?.Directory.IsWithdrawn = _isActive;
        if (_isActive) SendAway();
        else _spared.Clear();
    }

    private static bool MustLeave(ClientSession session, RespConnection connection)
    {
        if (session.ReadOnly || session.IsNeverRedirected) return false;
        return session.HasUsedShards || connection.IsBlocked || connection.IsSubscribed || ClientLibraries.IsStackExchange(session);
    }

    /// <summary>A connection that waits for a reply has one more tick to get its error. Its user may have no other address.</summary>
    private void SendAway()
    {
        HashSet<RespConnection> spared = [];
        foreach (var session in services.Clients.All)
        {
            if (session.Connection is not { } connection || !MustLeave(session, connection)) continue;
            if (connection is { OwesReply: true, IsBlocked: false } && !_spared.Contains(connection)) spared.Add(connection);
            else connection.Close();
        }

        _spared = spared;
    }
}
