namespace Cluster.Server.Resources;

/// <summary>
/// Says when to return free memory to the system. Loading or deleting many keys leaves much of it in the allocators. A trim pauses the
/// process briefly, so it happens once, when such a change has come to rest.
/// </summary>
internal sealed class TrimSchedule
{
    private const long ChangeBytesMin = 64L << 20, RestBytesMax = 1L << 20, RestMillis = 5000;

    private long _lowest, _highest, _resting, _restsSince;

    public bool IsDue(long keyBytes, long nowMillis)
    {
        (_lowest, _highest) = (Math.Min(_lowest, keyBytes), Math.Max(_highest, keyBytes));
        if (Math.Abs(keyBytes - _resting) > RestBytesMax) (_resting, _restsSince) = (keyBytes, nowMillis);
        if (_highest - _lowest < Math.Max(ChangeBytesMin, _highest / 3) || nowMillis - _restsSince < RestMillis) return false;
        _lowest = _highest = keyBytes;
        return true;
    }
}
