using Cluster.Shards.Batches;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Shards.Host;

/// <summary>Publishes the replica's state to its node, through the <see cref="ShardCell"/>, and to the other replicas.</summary>
internal sealed class StatusPublisher(
    ReplicaContext context, ReplicaRegistry registry, Resync resync, ReplicaParking parking, WaitingBatches waiting,
    ShardDirectory directory) : ReplicaPart
{
    private readonly ShardCell _cell = context.Cell;
    private readonly ShardStore _store = context.Store;
    private bool _nodeLeaves;

    /// <summary>Most shards only ever have database 0, and this runs for each commit.</summary>
    private int _countedDatabases = 1;

    private bool _areKeysPublished;

    public override long DueAt => context.Core.Parked ? long.MaxValue : registry.PublishedAt + ReplicaRegistry.PublishMicros;

    private ShardState State =>
        context.Leadership.IsFenced ? ShardState.Fenced
        : context.Leadership.IsLeading ? ShardState.Leading
        : resync.IsCaughtUp ? ShardState.Replicating
        : ShardState.CatchingUp;

    /// <summary>Runs in every turn.</summary>
    public void PublishPosition()
    {
        var (commit, last) = (_store.CommitLsn.Value, _store.LastLsn.Value);
        // Only a limit makes pending records count.
        _areKeysPublished &= commit == _cell.CommitLsn && (last == _cell.AppendedLsn || !directory.Shares.Limit.IsSet);
        (_cell.CommitLsn, _cell.AppendedLsn, _cell.DurableLsn) = (commit, last, _store.FlushedLsn.Value);
        if (!_areKeysPublished) PublishKeys();
        // A leader's status does not show that its node is leaving. The next leader must know at once, or it may transfer back.
        if (_nodeLeaves && _cell.State == ShardState.Leading && State != ShardState.Leading) Broadcast(context.Clock.Now);
        bool begins = _cell.State != ShardState.Leading && State == ShardState.Leading;
        _cell.State = State;
        if (!begins) return;
        registry.PublishLocally(_cell, context.Core, context.Clock.Now);
        directory.NoteLeadership();
    }

    /// <summary>This turn may change the size of the keys without a record.</summary>
    public void KeysMayChange() => _areKeysPublished = false;

    public override void Tick(long now)
    {
        if (context.Core.Parked) return;
        _cell.Counters.Waiting = waiting.Count;
        _cell.Counters.Sessions = _store.Sessions.Committed.Count;
        if (now >= DueAt) Broadcast(now);
    }

    public void ClockJudged(bool isWrong, long now)
    {
        if (registry.IsOwnClockWrong == isWrong) return;
        registry.IsOwnClockWrong = isWrong;
        BroadcastHealth(now);
    }

    /// <summary>A parked replica sends no status, so it is unparked first.</summary>
    public void BroadcastHealth(long now)
    {
        parking.Unpark(now);
        Broadcast(now);
    }

    /// <summary>A leaving node runs on for a moment. If it became a leader then, writers would have to wait for an election.</summary>
    public void NodeLeaves(long now)
    {
        _nodeLeaves = true;
        Broadcast(now);
    }

    public void Broadcast(long now, bool final = false)
    {
        var state = _nodeLeaves && State is ShardState.Replicating or ShardState.CatchingUp ? ShardState.Stopping : State;
        registry.Publish(_cell, context.Core, state, now, final);
    }

    /// <summary>Leaves out the keys that a flush has abandoned.</summary>
    private void PublishKeys()
    {
        _areKeysPublished = true;
        long keys = 0, expiring = 0;
        if (_store.Spaces.Length > 1 || _store.Databases.DatabaseOf(0) != 0) _countedDatabases = DatabaseTable.CountMax;
        for (int database = 0; database < _countedDatabases; database++)
        {
            var space = _store.Spaces[0].Space(_store.Databases.SpaceOf(database));
            var counts = _cell.KeysOf(database) = (space?.Count ?? 0, space?.ExpiringCount ?? 0);
            (keys, expiring) = (keys + counts.Keys, expiring + counts.Expiring);
        }

        (_cell.Keys, _cell.ExpiringKeys) = (keys, expiring);
        _cell.LocalSize = ShardSize.Of(_store, directory.Shares.Limit.IsSet ? _store.Meter.Measure().Kept : _store.Meter.Committed);
        _cell.Markers = _store.MarkerCount;
        if (_cell.FilledAt == 0 && context.IsChild
            && MoveMark.PhaseOf(_store.FindCommitted(_store.HashOf(MoveMark.Key))) is not (MovePhase.None or MovePhase.Filling))
            _cell.FilledAt = _cell.CommitLsn;
    }
}
