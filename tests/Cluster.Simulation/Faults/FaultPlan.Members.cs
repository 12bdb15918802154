using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Faults;

// Operator commands that move leaders and replicas, and lost folders.
internal sealed partial class FaultPlan
{
    /// <summary>A removal that is still queued or in transit may take effect until then.</summary>
    private long _removalPendingUntil;
    private int _unansweredRemovals;

    /// <summary>Sometimes asks a new leader for a change at once, while its predecessor's change may be uncommitted.</summary>
    public void LeaderElected(SimulatedReplica leader)
    {
        if (Sometimes(0.05))
            Later(random.Between(0, 300), () => RemoveVoter(leader));
    }

    /// <summary>Sometimes the target acts late, and the old leader, with a fresh majority, does not learn of the election.</summary>
    public void TimeoutNowSent(SimulatedNode leader, SimulatedNode target)
    {
        if (target.Process is { IsPaused: true } || !Sometimes(world.Options.LateTransfers))
            return;
        long delay = random.Between(300_000, 1_200_000);
        Pause(target, delay);
        Later(delay, () => Isolate(leader, inward: true, outward: random.Chance(0.3), random.Between(300_000, 2_000_000)));
    }

    /// <summary>The target may be down, or no voter.</summary>
    private void TransferLeadership()
    {
        foreach (var shard in world.Shards)
        {
            if (shard.Leader is { } leader)
                Order(random.Pick(Nodes).Find(shard) ?? leader, CommandKind.Transfer, random.Pick(Nodes).Id);
        }
    }

    /// <summary>The leader starts a transfer and does not learn its result.</summary>
    private void TransferAndIsolate()
    {
        if (random.Pick(world.Shards).Leader is not { } leader)
            return;
        world.Coverage.TransfersIsolated++;
        if (leader.Shard.Id == ShardId.Meta)
            leader.Ask(TransferBeforeLeaving.Instance);
        else
            Order(leader, CommandKind.Transfer, random.Pick(leader.Core!.Configuration.Voters.AsSpan()).Node);
        Later(random.Around(500), () =>
            Isolate(leader.Node, inward: true, outward: random.Chance(0.3), random.Between(300_000, 2_000_000)));
    }

    private void ChangeMembers()
    {
        if (world.Placement is { } placement && random.Chance(0.5))
        {
            if (!world.FirstReaders.IsEmpty && random.Chance(0.7))
                PlanRoleChanges(placement);
            else
                placement.Drain(random.Pick(Nodes));
            return;
        }

        int shards = world.Moves is null ? world.DataShards : world.Shards.Length;
        if (world.Shards[random.Below(shards)].Leader is not { Core.Configuration: var members } leader)
            return;
        var strangers =
            Array.FindAll(Nodes, node => node.IsCurrent && !members.TryFind(node.Id, out _) && !world.FirstReaders.Contains(node.Id));
        if (strangers.Length > 0 && (members.Voters.Length + members.Promoting < world.Replicas || random.Chance(0.6)))
            Order(leader, CommandKind.AddVoter, random.Pick(strangers).Id);
        else
            RemoveVoter(leader);
        if (random.Chance(0.3))
            Later(random.Around(random.Chance(0.5) ? 500 : 500_000), ChangeMembers);
    }

    /// <summary>A reader becomes a voter first, so that another node can give up its vote.</summary>
    private void PlanRoleChanges(MetaPlacement placement)
    {
        placement.ChangeRole(world.NodeOf(random.Pick(world.FirstReaders.AsSpan())));
        Later(random.Between(400_000, 3_000_000), () => placement.ChangeRole(Victim()));
    }

    /// <summary>Not while files are damaged: that voter may have the last good copy. Sometimes a folder is lost meanwhile.</summary>
    private void RemoveVoter(SimulatedReplica leader)
    {
        if (leader is not { Process.IsAlive: true, Shard.Id: not ShardId.Meta, Core.Configuration: { Voters.Length: > 2 } members }
            || IsDamaged(leader.Shard))
            return;
        _unansweredRemovals++;
        Order(leader, CommandKind.RemoveVoter, random.Pick(members.Voters.AsSpan()).Node, succeeded =>
        {
            _unansweredRemovals--;
            if (!succeeded)
                _removalPendingUntil = world.Loop.Now + 6_000_000;
        });
        if (!random.Chance(0.2))
            return;
        Later(random.Around(500), () => Isolate(leader.Node, inward: true, outward: true));
        Later(random.Around(1_000_000), LoseFolder);
    }

    public void Order(SimulatedReplica replica, CommandKind kind, Guid node, Action<bool>? done = null)
    {
        if (replica.Shard.Id == ShardId.Meta)
            return;
        world.Trace(replica, $"operator: {kind} {SimulatedWorld.NameOf(node)}");
        var batch = CommandBatch.Rent();
        batch.Add(kind, node.ToByteArray(bigEndian: true));
        var connection = new Connection(world, replica.Process);
        new ClientBatch(world, connection, replica.Shard.Id, batch, replies =>
            done?.Invoke(replies?.ReplyTo(0).Kind == ReplyKind.Ok)).Send();
    }

    /// <summary>
    /// Deletes a replica's folder while its node is down. Another copy of every committed record must be left. So no other replica is in
    /// doubt or damaged, and no log makes one replica the only voter.
    /// </summary>
    private void LoseFolder()
    {
        var shard = random.Pick(world.Shards);
        var members = shard.CommittedConfiguration;
        if (!AreVotersIntact(shard, members) || IsDamaged(shard) || members.Voters.Length < 2
            || shard.Replicas.Any(replica => replica.Log.Last.Configuration.Voters.Length < 2) || CountInDoubt(shard) > 0)
            return;
        var readers = members.Learners.Where(learner => members.IsReader(learner.Node) && IsIntact(shard, learner));
        var node = world.NodeOf(random.Pick(members.Voters.AddRange(readers).AsSpan()).Node);
        world.Coverage.FoldersLost++;
        world.Trace(node, $"loses its folder of shard {shard.Id}");
        Crash(node);
        node.Disk.Files.DeleteFolder(SimulatedDisk.FolderOf(shard));
        node.Disk.Files.SyncFolder(SimulatedDisk.Folder);
        // A node that an unsafe recovery has excluded is still checked against the shards from before it.
        node.Shards[shard.Index].Replicas[node.Index].FolderDeleted();
    }

    /// <summary>Sometimes the nodes restart before they have noticed, and so have no block checksums.</summary>
    private void DamageFiles()
    {
        var shard = random.Pick(world.Shards);
        if (MayBeDamaged(shard) && Damage.Strike(shard) is var hit && random.Chance(0.3))
            hit.ForEach(node => Crash(node));
    }

    private bool MayBeDamaged(ShardGroup shard)
    {
        var members = shard.CommittedConfiguration;
        return !(members.Voters.Length < 3 || members.Promoting > 0 || shard.Leader is null || !AreVotersIntact(shard, members)
            || _unansweredRemovals > 0 || world.Loop.Now < _removalPendingUntil || world.Placement?.MayLeaveTwoVoters(shard) == true
            || shard.Replicas.Any(replica => replica.IsTruncating)
            || shard.Replicas.Any(replica => !shard.Checker.Committed.Contains(replica.Log[replica.Log.Last.Configuration.Lsn])));
    }

    public bool IsDamaged(ShardGroup shard) => Nodes.Any(node => Damage.Remains(shard, node));

    /// <summary>After a second loss, or on the way to a single replica, no node can know that a copy is complete.</summary>
    public bool MayNeedOperator(ShardGroup shard) =>
        CountInDoubt(shard) > 1 || Nodes.Any(node => node.Topology?.PlacementOf(shard.Id).Length == 1);

    /// <summary>Replicas that have lost their folder, or have one that does not count.</summary>
    private int CountInDoubt(ShardGroup shard) =>
        Nodes.Count(node => node.SavedState(shard) is { } saved && (node.HasFolder(shard) ? saved.Incarnation < 0 : saved.Incarnation > 0));

    private bool AreVotersIntact(ShardGroup shard, Configuration members) => members.Voters.All(voter => IsIntact(shard, voter));

    private bool IsIntact(ShardGroup shard, Member voter) =>
        world.NodeOf(voter.Node) is var node && node.HasFolder(shard) && node.SavedState(shard)?.Incarnation == voter.Incarnation
        && !Damage.Remains(shard, node);
}
