namespace Cluster.Shards.Upkeep.Eviction;

/// <summary>
/// Whether a leader may believe that its shard is colder than those of which it has only reports (C61). Keys age, so beside old grades
/// every shard looks the coldest for a moment. Owned by the shard's actor.
/// </summary>
internal sealed class GradeTrust
{
    /// <summary>Long enough for the other leaders to learn of an excess, evict for it, and report that.</summary>
    private const long SpanMicros = 5_000_000;

    private long? _colderSince;
    private long _trustedUntil = long.MinValue;

    public void Clear() => (_colderSince, _trustedUntil) = (null, long.MinValue);

    /// <summary>The trust begins when the shard has looked colder for a whole span. It ends when it has not done so for a span.</summary>
    public bool Review(bool looksColder, long now)
    {
        _colderSince = looksColder ? _colderSince ?? now : null;
        if (looksColder && (now < _trustedUntil || now - _colderSince >= SpanMicros)) _trustedUntil = now + SpanMicros;
        return now < _trustedUntil;
    }
}
