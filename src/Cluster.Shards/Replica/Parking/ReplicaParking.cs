using Cluster.Shards.Status;

namespace Cluster.Shards.Replica.Parking;

/// <summary>Parks an idle replica: it stops its ticks and messages, and the heartbeats between the nodes vouch for it.</summary>
/// <remarks>
/// The leader parks first. A follower that sees this parks too and vouches back. A follower that cannot park keeps pulling, which
/// wakes the leader. So no agreement is needed, and every crash or lost heartbeat ends with unparked replicas.
/// Invariant: <see cref="Unpark"/> gives the core the contact times of the heartbeats before it gets a message from a peer.
/// Older times would allow a vote too early. Later times would make a lease too long.
/// </remarks>
internal sealed class ReplicaParking(ReplicaContext context, IShardParking? heartbeats, ReplicaRegistry registry, Freshness freshness)
    : ReplicaPart
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardCell _cell = context.Cell;
    private readonly List<Guid> _vouchedTo = [];

    /// <summary>The idle time counts from here, in monotonic µs.</summary>
    public long ActiveAt { get; private set; }

    public void NoteActivity(long time) => ActiveAt = time;

    /// <summary>Unparks the replica and restarts its idle time.</summary>
    public void NoteWork(long now)
    {
        Unpark(now);
        ActiveAt = now;
    }

    public bool LeaderMayPark(long now) =>
        heartbeats is not null && context.Leadership.IsActive && now - ActiveAt >= (long)context.Settings.ParkAfter.TotalMicroseconds
        && _core.CanPark;

    /// <summary>Returns true if the heartbeat is from this follower's parked leader and the follower may park too.</summary>
    public bool TryAcceptHeartbeat(ShardVouched heartbeat)
    {
        if (heartbeats is null || context.Leadership.IsFenced || context.Leadership.IsLeading) return false;
        if (_core.Leader != heartbeat.Node || _core.Term.Value != heartbeat.Term || !_core.CanPark) return false;
        _core.NodeContact(heartbeat.Node, _core.Term, heartbeat.HeardAt);
        return true;
    }

    /// <summary>A leader vouches to all members, a follower to its leader. Returns false if a link is missing.</summary>
    public bool TryPark(long now)
    {
        var members = _core.Configuration.Voters.Concat(_core.Configuration.Learners).Select(member => member.Node);
        foreach (var node in context.Leadership.IsLeading ? members.Where(node => node != context.Self) : [_core.Leader!.Value])
        {
            if (!heartbeats!.Vouch(node, context.Shard, _core.Term.Value))
            {
                StopVouching(now);
                return false;
            }

            _vouchedTo.Add(node);
        }

        _core.Park();
        _cell.Parked = true;
        _cell.Counters.Parked();
        return true;
    }

    /// <summary>With <paramref name="byLeader"/> the core wakes on the leader's message and keeps its outstanding pull.</summary>
    public void Unpark(long now, bool byLeader = false)
    {
        if (!_core.Parked) return;
        Resume(now);
        if (!byLeader) _core.Unpark(now);
    }

    /// <summary>
    /// A local input may have woken a leader's core. That is safe, because a leader with fewer contacts proves less.
    /// Or the core ignored a deposed leader's message and is still parked, although no heartbeat vouches for it any longer.
    /// </summary>
    public void Reconcile(long now)
    {
        if (_cell.Parked == _core.Parked) return;
        if (_core.Parked) _core.Unpark(now);
        else Resume(now);
    }

    /// <summary>Gives a parked leader's core the echoes of the heartbeats so far.</summary>
    public void TakeEchoes(long now)
    {
        foreach (var node in _vouchedTo) _core.NodeEcho(node, _core.Term, heartbeats!.Contact(node, context.Shard).EchoedAt, now);
    }

    public override void Stop(long now)
    {
        StopVouching(now);
        _cell.Parked = false;
    }

    private void Resume(long now)
    {
        Stop(now);
        registry.Resume(now);
        ActiveAt = now;
    }

    private void StopVouching(long now)
    {
        foreach (var node in _vouchedTo)
        {
            var contact = heartbeats!.Leave(node, context.Shard);
            if (_core.Role == ReplicaRole.Leader)
            {
                _core.NodeEcho(node, _core.Term, contact.EchoedAt, now);
                continue;
            }

            _core.NodeContact(node, _core.Term, contact.HeardAt);
            if (node == _core.Leader) freshness.WasFreshAt(contact.EchoedAt);
        }

        _vouchedTo.Clear();
    }
}
