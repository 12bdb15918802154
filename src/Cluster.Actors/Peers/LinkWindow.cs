using Cluster.Actors.Shards;

namespace Cluster.Actors.Peers;

/// <summary>
/// The data that a link may have in flight: what it delivers in a round trip plus a third of a heartbeat. The rest waits in the link's
/// queues, where heartbeats overtake it.
/// </summary>
internal sealed class LinkWindow(PeerSettings settings, bool isConfirmedPromptly)
{
    /// <summary>Received bytes that trigger an acknowledgement.</summary>
    public const int ConfirmBytes = 32 << 10;

    private const int BytesMin = 2 * ConfirmBytes;

    private readonly long _heartbeatMicros = (long)settings.HeartbeatInterval.TotalMicroseconds;
    private readonly DelayWindow _window = new(BytesMin, settings.InFlightBytesMax, (long)settings.HeartbeatInterval.TotalMicroseconds / 3);
    private long _roundTripMicros = long.MaxValue;

    /// <summary>Builds before feature level 7 acknowledge too seldom to be timed.</summary>
    public long Bytes => isConfirmedPromptly ? _window.Bytes : settings.InFlightBytesMax;

    /// <summary>A larger item is sent in parts.</summary>
    public int WholeBytesMax => (int)Math.Min(PeerItem.WholeBytesMax, Bytes / 2);

    public void Reset() => _window.Reset();

    /// <summary>The last bytes may stay unconfirmed until a heartbeat, so the timing does not wait for them.</summary>
    public void Sent(long sent, long confirmed, long now) => _window.Filled(sent - confirmed, sent - ConfirmBytes + 1, now);

    public void Confirmed(long confirmed, long now)
    {
        if (!_window.Drained(confirmed, now)) return;

        // The smallest window builds no queue, so a longer delay there means a longer path.
        _roundTripMicros = _window.Bytes == BytesMin ? _window.DelayMicros : Math.Min(_roundTripMicros, _window.DelayMicros);
        _window.BudgetMicros = Math.Min(_roundTripMicros, _heartbeatMicros) + _heartbeatMicros / 3;
    }
}
