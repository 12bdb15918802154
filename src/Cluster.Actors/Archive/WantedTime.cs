using Cluster.Archive.Upload;

namespace Cluster.Actors.Archive;

/// <summary>
/// Brings the archived time of this node's shards up to a time that an upload or a client has asked for, so that an idle shard does not
/// hold back a restore (docs/design/archive.md#keeping-up-with-busy-shards). It only chooses when rests are proven and stored, so no
/// restore's result depends on it. Times are µs since 1970. Pure; not thread-safe.
/// </summary>
internal sealed class WantedTime
{
    /// <summary>Between two goals while requests keep coming. Google's store allows one replacement of an object per second.</summary>
    public const long PaceMicros = 1_000_000;

    private long _newest;

    /// <summary>The time that all shards are to reach next; null if they have reached every request.</summary>
    private long? _goal;

    private bool _isAnnounced;

    public bool IsPending => _goal is not null;

    public void Want(long through)
    {
        _newest = _goal is null ? through : Math.Max(_newest, through);
        _goal ??= through;
    }

    /// <param name="now">The time of day. A request from a clock that is ahead of it must not block all later ones.</param>
    public Step Next(IReadOnlyList<ArchivedTime> shards, long now)
    {
        if (_goal is not { } goal) return Step.None;
        _newest = Math.Min(_newest, now + PaceMicros);
        long reached = shards.Count == 0 ? long.MaxValue : shards.Min(static shard => shard.Stored);
        if (reached >= _newest)
        {
            _goal = null;
            _isAnnounced = false;
            return Step.None;
        }

        long next = Math.Min(_newest, reached >= goal ? reached + PaceMicros : goal);
        bool isNew = !_isAnnounced || next != goal;
        _goal = next;
        _isAnnounced = true;
        var behind = shards.Where(shard => shard.Stored < next).ToList();
        var unproven = behind.Where(shard => shard.Proven < next).Select(static shard => shard.Shard).ToList();
        return new Step(next, isNew ? unproven : [], RenewsLease: unproven.Count == 0);
    }

    /// <param name="Hurried">The shards that should prove the time <paramref name="Goal"/>.</param>
    /// <param name="RenewsLease">One renewal brings all shards to the goal.</param>
    public sealed record Step(long Goal, IReadOnlyList<int> Hurried, bool RenewsLease)
    {
        public static readonly Step None = new(0, [], RenewsLease: false);
    }
}
