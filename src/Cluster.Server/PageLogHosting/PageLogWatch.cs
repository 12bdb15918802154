using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Threads;

namespace Cluster.Server.PageLogHosting;

/// <summary>
/// Wakes the followers of a node's page logs. Each shard that has one gets a <see cref="ShardWatch"/>. Thread-safe.
/// Invariant: a follower is woken once after it begins, and again after each change of its log's head, of the log's release request, or of
/// the state of this node's replica. One wake-up may stand for several changes.
/// </summary>
internal sealed class PageLogWatch(RemoteCommits remote)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ShardCell, ShardWatch> _shards = [];
    private readonly Dictionary<PageLogFollower, ShardCell> _places = [];

    /// <param name="findShard">The shard that has the log now. It must not block.</param>
    /// <param name="spacing">While the shard is busy, its commits are taken together for this long.</param>
    /// <param name="wake">It must neither block nor throw. Without it, await <see cref="PageLogFollower.Changed"/>.</param>
    public PageLogFollower Follow(PageLog log, Func<ShardCell> findShard, TimeSpan spacing, Action? wake = null)
    {
        var follower = new PageLogFollower(this, log, findShard, spacing, wake);
        lock (_gate) Place(follower);
        return follower;
    }

    /// <summary>Call when the map of shards has changed. A move gives the logs of a shard to its children.</summary>
    public void FollowMoves()
    {
        lock (_gate)
        {
            foreach (var (follower, _) in _places.Where(place => place.Key.Shard != place.Value).ToList())
            {
                Remove(follower);
                Place(follower);
            }
        }
    }

    public void Remove(PageLogFollower follower)
    {
        lock (_gate)
        {
            if (!_places.Remove(follower, out var cell)) return;
            _shards[cell].Remove(follower);
            if (_shards[cell].IsEmpty) _shards.Remove(cell);
        }
    }

    private void Place(PageLogFollower follower)
    {
        var cell = follower.Shard;
        _places[follower] = cell;
        if (_shards.TryGetValue(cell, out var watch)) watch.Add(follower);
        else _shards[cell] = ShardWatch.Start(cell, remote, follower);
    }
}

/// <summary>A place in the <see cref="PageLogWatch"/>, until it is disposed.</summary>
internal sealed class PageLogFollower(PageLogWatch watch, PageLog log, Func<ShardCell> findShard, TimeSpan spacing, Action? wake)
    : IDisposable
{
    private readonly ChangeSignal _changed = new();

    public PageLog Log => log;

    public ShardCell Shard => findShard();

    public TimeSpan Spacing => spacing;

    /// <summary>Completes with the next wake-up. Take it before reading the log.</summary>
    public Task Changed => _changed.Next;

    public void Wake()
    {
        _changed.Raise();
        wake?.Invoke();
    }

    public void Dispose() => watch.Remove(this);
}
