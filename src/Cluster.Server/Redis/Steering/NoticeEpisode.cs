namespace Cluster.Server.Redis.Steering;

/// <summary>
/// The notices that a primary has sent since it began to see another that it would yield to. They show whether the client ignores notices.
/// The default value is no episode. Times are in milliseconds.
/// </summary>
internal struct NoticeEpisode
{
    /// <summary>A later question is not taken for the effect of a notice.</summary>
    private const long FollowsWithin = 500;

    /// <summary>Any client ignores notices for up to 5 s while it waits for a server.</summary>
    private const long LastsAtLeast = 8000;

    private const int NoticesMin = 7;

    private const long RepeatsAfter = 8000;

    private int _count;
    private long _firstAt;
    private long _lastAt;
    private bool _lacksQuestion;
    private int _followedInRow;

    public bool IsIgnored { get; private set; }

    public readonly bool IsNoticeDue(long now) => now - _lastAt >= RepeatsAfter;

    public void Add(long now)
    {
        if (_count++ == 0) _firstAt = now;
        if (_lacksQuestion) _followedInRow = 0;
        (_lastAt, _lacksQuestion) = (now, true);
    }

    /// <param name="lastWord">A connection without word in the episode may be a dead one that a proxy keeps open.</param>
    public void Observe(long now, long lastWord)
    {
        long missedAt = _lastAt + FollowsWithin;
        IsIgnored |= _count >= NoticesMin && now >= missedAt && missedAt - _firstAt >= LastsAtLeast && lastWord > _firstAt;
    }

    /// <summary>A client that ignores notices still asks once a minute, which may follow one notice by chance, but not two.</summary>
    public void Ask(long now)
    {
        if (!_lacksQuestion || now - _lastAt >= FollowsWithin) return;
        _lacksQuestion = false;
        if (!IsIgnored || ++_followedInRow == 2) this = default;
    }
}
