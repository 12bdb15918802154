using Cluster.Replication;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// The data that a link may have in flight: what it delivers in a round trip plus a third of a heartbeat. The rest waits in the link's
/// queues, where heartbeats overtake it.
/// </summary>
internal sealed class LinkWindow(PeerSettings settings)
{
    /// <summary>Received bytes that trigger an acknowledgement.</summary>
    public const int ConfirmBytes = 32 << 10;

    private const int BytesMin = 2 * ConfirmBytes;

    private readonly long _heartbeatMicros = (long)settings.HeartbeatInterval.TotalMicroseconds;

    /// <summary>The last bytes may stay unconfirmed until a heartbeat.</summary>
    private readonly Credit _credit =
        new(BytesMin, settings.InFlightBytesMax, (long)settings.HeartbeatInterval.TotalMicroseconds / 3) { SlackBytes = ConfirmBytes - 1 };

    private long _roundTripMicros = long.MaxValue;

    /// <summary>The position whose confirmation ends the round trip that is being measured, or 0.</summary>
    private (long End, long SentAt) _probe;

    public long Bytes => _credit.Limit;

    /// <summary>The share of the window that is on the path, and so delays nothing.</summary>
    public long PathBytes => _roundTripMicros == long.MaxValue ? 0 : _credit.Limit * PathMicros / (PathMicros + QueueMicros);

    /// <summary>A larger item is sent in parts.</summary>
    public int WholeBytesMax => (int)Math.Min(MessageLimits.WholeBytesMax, Bytes / 2);

    /// <summary>A leader loses its majority over a longer round trip.</summary>
    private long PathMicros => Math.Min(_roundTripMicros, 2 * _heartbeatMicros);

    private long QueueMicros => _heartbeatMicros / 3;

    public void Reset()
    {
        _credit.Reset();
        _probe = default;
    }

    /// <summary>The bytes before <paramref name="sent"/> have just left.</summary>
    public void Sent(long sent, long confirmed, long now)
    {
        if (_probe.End == 0) _probe = (sent, now);
        _credit.RepayTo(confirmed, now);
        _credit.Spend(sent - _credit.Spent, now);
    }

    public void Confirmed(long confirmed, long now)
    {
        if (_probe.End > 0 && confirmed >= _probe.End)
        {
            // The smallest window builds no queue, so a longer delay there means a longer path.
            _roundTripMicros = Math.Min(now - _probe.SentAt, _credit.Limit == BytesMin ? long.MaxValue : _roundTripMicros);
            _probe = default;
        }

        // A long path would take dozens of round trips to fill. So the window grows by half while there is no sign of a queue.
        bool isFree = _credit.WaitedMicros(now) < PathMicros + QueueMicros / 4;
        if (_roundTripMicros != long.MaxValue) _credit.BudgetMicros = PathMicros + Math.Max(QueueMicros, isFree ? PathMicros / 2 : 0);
        _credit.RepayTo(confirmed, now);
    }
}
