namespace Cluster.Replication.Following;

/// <summary>
/// Fits the size of pulls to the link (R4), so that replies arrive before their pulls are repeated and the window can open.
/// Only progress depends on the size.
/// </summary>
internal sealed class PullSize(ReplicaSettings settings)
{
    private readonly int _bytesMin = Math.Max(1, settings.AnswerBytesMax / 16);
    private int _limit = settings.PartBytesMax;
    private int _requested;
    private long _requestedAt;

    /// <summary>The bytes to ask for in a pull that is sent now.</summary>
    public int Next(bool continuesRecord, long now)
    {
        _requestedAt = now;
        return _requested = continuesRecord ? _limit : Math.Min(_limit, settings.AnswerBytesMax);
    }

    public void TimedOut() => _limit = Math.Max(_bytesMin, _requested / 4);

    /// <summary>The leader had more to send. If the reply took under half of the timeout, one of twice the size arrives in time.</summary>
    public void Filled(long now) => _limit = now - _requestedAt < settings.PullTimeoutMicros / 2
        ? Math.Clamp(2 * _requested, _limit, settings.PartBytesMax)
        : _requested;
}
