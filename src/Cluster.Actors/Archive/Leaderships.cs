using Cluster.Archive.Layout;
using Cluster.Archive.Upload;
using Cluster.Commands.Placement;
using Cluster.Shards.Contracts;
using Cluster.Shards.Resharding;
using Cluster.Shards.Status;
using Cluster.Storage.Records;

namespace Cluster.Actors.Archive;

/// <summary>
/// Tracks the shards that this node leads and whose archive slot is ready. A leadership is identified by store and term, so a reopened or
/// re-elected replica reads its position from the archive again. Not thread-safe.
/// </summary>
internal sealed class Leaderships(NodeContext node, NodeShards shards, ArchiveSlots slots, SnapshotQueue snapshots)
{
    private readonly Dictionary<int, ArchiveSource> _led = [];

    public IReadOnlyCollection<ArchiveSource> Sources => _led.Values;

    public bool Has(int shard) => _led.ContainsKey(shard);

    /// <summary>Checks all shards and returns true if anything changed.</summary>
    /// <param name="now">Monotonic µs.</param>
    public bool Look(long now)
    {
        bool changed = false;
        for (int shard = ShardId.Meta; shard < shards.Directory.Shards; shard++)
        {
            var cell = shards.Directory[shard];
            var leadership = cell.Leadership;
            bool leads = cell.State == ShardState.Leading && leadership.Leader == node.Contact.Self.Id;
            var store = leads && !shards.Directory.Map.Is(shard, ShardLife.Gone) ? shards.StoreOf(shard) : null;
            if (store is null)
            {
                changed |= _led.Remove(shard);
                snapshots.Forget(shard);
                slots.Forget(shard);
                cell.WritesStopped = false;
                continue;
            }

            slots.Tend(shard, leadership.Term, now);
            if (_led.TryGetValue(shard, out var known) && known.Is(store, new Term(leadership.Term))) continue;
            if (!slots.IsReady(shard))
            {
                changed |= _led.Remove(shard);
                continue;
            }

            _led[shard] = new ArchiveSource(store, new Term(leadership.Term))
            {
                Rest = () => cell.Rest is { } rest ? new ArchiveRest(cell.Shard, rest.Term, rest.Last, rest.Through) : null,
            };
            changed = true;
        }

        return changed;
    }

    /// <summary>A shard needs time records until it is being archived.</summary>
    /// <param name="holdsLease">Rests are stored in the node's lease.</param>
    public void AllowRests(IReadOnlyList<ShardArchiveStatus> statuses, bool holdsLease)
    {
        var archiving = statuses.Where(static status => status.State == ShardArchiveState.Archiving).Select(static status => status.Shard);
        HashSet<int> allowed = holdsLease ? [.. archiving] : [];
        for (int shard = ShardId.Meta; shard < shards.Directory.Shards; shard++)
            shards.Directory[shard].ArchivesRests = allowed.Contains(shard);
    }

    /// <summary>Tells a move how much of its copy is archived (<see cref="CopyArchive"/>).</summary>
    /// <param name="describedMove">The newest move in the archive's map.</param>
    public void ShowCopies(IReadOnlyList<ShardArchiveStatus> statuses, int describedMove)
    {
        var map = shards.Directory.Map;
        foreach (var status in statuses.Where(status => map.Is(status.Shard, ShardLife.Planned)))
            shards.Directory[status.Shard].ArchivedCopy = map[status.Shard].BornIn <= describedMove ? status.Archived : Lsn.None;
    }
}
