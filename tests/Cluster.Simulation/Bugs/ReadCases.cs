using Cluster.Actors.Peers;
using Cluster.PlantedBugs;
using Cluster.Shards.Execution;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.Scripts;
using Cluster.Simulation.World;
using Xunit;

namespace Cluster.Simulation.Bugs;

/// <summary>The cases in which a wrong lease, endorsement or read set shows. Random faults seldom meet their short windows.</summary>
internal sealed class ReadCases(Script script)
{
    public static readonly SimulationOptions Quorum = Script.Defaults with { Reads = ReadMode.Quorum, DamagesFiles = false };
    public static readonly SimulationOptions Lease = Quorum with { Reads = ReadMode.Lease };

    public static readonly Dictionary<string, SimulationOptions> ByBug = new(RoundCases.ByBug)
    {
        [nameof(PlantedBug.LeaseFromOwnTimeout)] = Of(Lease, static run => run.VotersHaveShorterTimeouts()),
        [nameof(PlantedBug.CampaignDuringPromise)] = Of(Lease, static run => run.OneVoterIsFreeWhenLinksClose()),
        [nameof(PlantedBug.LeaseCheckedWithOldClock)] = Of(Lease, static run => run.OneVoterIsFreeWhenLinksClose()),
        [nameof(PlantedBug.PromiseForgottenAtRestart)] = Of(Lease, static run => run.BoundVoterRestarts()),
        [nameof(SeamBug.PromiseForgottenAtUnparking)] = Of(Lease with { Parks = true }, static run => run.LinksCloseWhileParked()),
        [nameof(PlantedBug.VoidTransferObeyed)] = Of(Lease, static run => run.OrderArrivesAfterFailedTransfer()),
        [nameof(SeamBug.LeaseConfirmsWrite)] = Of(Lease, static run => Assert.Equal(1, run.AfterFreeze(OperationKind.Delete).Result)),
        [nameof(SeamBug.EndorsedByHint)] = Of(Quorum, static run => run.NodeForwardsWhileItsReplicaOpens()),
        [nameof(PlantedBug.EndorsedByLearner)] = Of(Quorum with { HasReaders = true }, static run => run.ReaderStaysWithOldLeader()),
        [nameof(PlantedBug.EndorsedByOldIncarnation)] = Of(Quorum, static run => run.NodeForwardsAfterLosingItsFolder()),
        [nameof(PlantedBug.EndorsementCountsAsEcho)] = Of(Lease, static run => run.EndorsementArrivesLate()),
        [nameof(PlantedBug.EndorsementSkipsNoOp)] = Of(Quorum, static run => run.ReadsWaitForNewLeader()),
        [nameof(SeamBug.ConflictOverlooked)] = Of(Quorum with { LeavesActorEarly = true }, static run => run.SetChangesWhileItIsRead()),
    };

    private readonly SimulatedWorld _world = script.World;
    private readonly HistoryKey _key = script.World.Clients.NewKey(0, KeyWorkload.Register);
    private readonly SimulatedNode _old = script.Leader.Node;
    private readonly SimulatedNode[] _voters =
        [.. script.Followers.Where(static replica => replica.Core!.Role == ReplicaRole.Follower).Select(static replica => replica.Node)];

    private SimulatedReplica Old => _old.Find(script.Shard)!;

    /// <summary>The leader's machine is paused with its clock while another one sets the key. Then it gets that command.</summary>
    public Operation AfterFreeze(OperationKind kind)
    {
        Read(_old);
        _old.Process!.Pause();
        _old.Clock.Freeze();
        _world.Network.SetApart(_old.Index);
        WriteAtNewLeader();
        _old.Process.Resume();
        AskAndMeet(_old, kind);
        return _key.Operations[^1];
    }

    private static SimulationOptions Of(SimulationOptions options, Action<ReadCases> steps) =>
        options with { Script = Script.Of(script => steps(new ReadCases(script))) };

    /// <summary>The worker has read some buckets of a set when its members begin to be replaced.</summary>
    private void SetChangesWhileItIsRead()
    {
        const int Members = 40, Replaced = 12, LookupsBefore = 6;
        const string SlowRead = "for i = 1, 200000 do end return redis.call('sscan', KEYS[1], 0, 'count', 1000)[2]";
        var set = _world.Clients.NewKey(0, KeyWorkload.Set);
        while (set.Workload != KeyWorkload.Set) // The pool draws the type of a collection.
            set = _world.Clients.NewKey(0, KeyWorkload.Set);
        for (int i = 0; i < Members; i++)
            script.Execute(_old, set, OperationKind.Push)();

        LongCommand? run = null;
        _old.Disk.HoldsNextReadBeside = work => run = (LongCommand)work;
        script.Pass(1);
        var read = _world.Clients.NewOperation(set, OperationKind.Get);
        set.Add(read);
        var reply = script.Send(
            _voters[0], batch => CollectionCodec.Call(batch, "EVAL_RO", SlowRead, "1", CollectionCodec.KeyOf(set.Key)),
            replies => _world.Clients.Complete(read, _world.Clients.OutcomeOf(read, replies, 0), replies, 0));
        script.Until(() => run is not null);

        // These come through the node of the read, and do not wait for it.
        int lookups = 0;
        run!.Beside!.BeforeLookup = () =>
        {
            for (int i = ++lookups == LookupsBefore ? Replaced : 0; i > 0; i--)
            {
                script.Execute(_voters[0], set, OperationKind.Push)();
                script.Execute(_voters[0], set, OperationKind.Pop)();
            }
        };
        run.Run();
        Assert.True(lookups > LookupsBefore, $"the read has ended after {lookups} lookups: {run.Failure}");
        reply();
    }

    private void VotersHaveShorterTimeouts()
    {
        Array.ForEach(_voters, ShortenTimeout);
        Read(_old);
        _world.Network.SetApart(_old.Index);
        WriteAtNewLeader();
        AskAndMeet(_old, OperationKind.Get);
    }

    private void OneVoterIsFreeWhenLinksClose()
    {
        AwaitEndOfStart();
        _world.Network.Block(_old.Index, _voters[1].Index);
        script.Pass(2 * ReplicaSettings.PromiseMicros);
        TakeLease();
        CloseLinks();
        _world.Network.HealLinks();
        WriteAtNewLeader();
        AskAndMeet(_old, OperationKind.Get);
    }

    private void BoundVoterRestarts()
    {
        ShortenTimeout(_voters[1]);
        _world.Network.Block(_old.Index, _voters[1].Index);
        script.Until(() => _voters[1].Find(script.Shard)!.Core!.Role == ReplicaRole.PreCandidate);
        TakeLease();
        _world.Network.SetApart(_old.Index);
        Script.Crash(_voters[0], losesPower: false);
        _voters[0].Start();
        WriteAtNewLeader();
    }

    private void LinksCloseWhileParked()
    {
        AwaitEndOfStart();
        script.Until(() => Array.TrueForAll(script.Replicas, static replica => replica.Core!.Parked));
        script.Pass(2 * ReplicaSettings.PromiseMicros);
        foreach (var node in (SimulatedNode[])[_old, .. _voters])
        {
            node.Process!.Links.Tick();
            script.Pass(3_000);
        }

        CloseLinks();
        Read(_old);
        Assert.True(Old.HoldsLease);
        WriteAtNewLeader();
    }

    private void OrderArrivesAfterFailedTransfer()
    {
        AwaitEndOfStart();
        Packet? order = null;
        _world.Network.Drops = packet => packet.Kind == PeerItemKind.TimeoutNow && (order = packet) is not null;
        script.Order(CommandKind.Transfer, _voters[0]);
        script.Until(() => _world.Coverage.TransfersFailed > 0);
        TakeLease();
        _world.Network.SetApart(_old.Index);
        _voters[0].Process!.Links.Receive(order!);
        WriteAtNewLeader();
    }

    private void NodeForwardsWhileItsReplicaOpens()
    {
        Script.Crash(_voters[0], losesPower: false);
        _voters[0].Disk.HangsUntil = _world.Loop.Now + 1_000_000;
        _voters[0].Start();
        Read(_voters[0]);
        Assert.Null(_voters[0].Find(script.Shard)!.Core);
    }

    private void ReaderStaysWithOldLeader()
    {
        var reader = _world.NodeOf(_world.FirstReaders[0]);
        script.Until(() => script.Shard.AllServe);
        AwaitEndOfStart();
        Read(reader);
        _world.Network.SetApart(reader.Index);
        CloseLinks();
        WriteAtNewLeader();
        AskAndMeet(reader, OperationKind.Get);
    }

    private void NodeForwardsAfterLosingItsFolder()
    {
        var node = _voters[0];
        Script.Crash(node, losesPower: false);
        node.Disk.Files.DeleteFolder(SimulatedDisk.FolderOf(script.Shard));
        node.Disk.Files.SyncFolder(SimulatedDisk.Folder);
        script.Shard.Replicas[node.Index].FolderDeleted();
        // Its pulls would get it a new incarnation.
        _world.Network.Drops = packet => packet.From == node && packet.Kind == PeerItemKind.Pull;
        node.Start();
        script.Until(() => node.Find(script.Shard)!.Core is { Incarnation: < 0, Leader: not null });
        Read(node);
    }

    private void EndorsementArrivesLate()
    {
        AwaitEndOfStart();
        Packet? late = null;
        _world.Network.Drops = packet => packet.Kind == PeerItemKind.EndorsedRead && (late ??= packet) == packet;
        var read = script.Execute(_voters[0], _key, OperationKind.Get);
        script.Until(() => late is not null);
        CloseLinks();
        WriteAtNewLeader();
        _old.Process!.Links.Receive(late!);
        AskAndMeet(_old, OperationKind.Get);
        read();
    }

    private void ReadsWaitForNewLeader()
    {
        AwaitEndOfStart();
        CloseLinks();
        Array.ForEach(_voters, static node => node.Disk.Slowness = 10);
        script.Pass(1_000);
        foreach (var read in Array.ConvertAll(_voters, node => script.Execute(node, _key, OperationKind.Get)))
            read();
    }

    /// <summary>Before that, a closed connection releases no voter.</summary>
    private void AwaitEndOfStart() => script.Pass(DrawnSettings.ElectionTimeoutMicros);

    private void ShortenTimeout(SimulatedNode voter)
    {
        _world.Settings.Timeouts[voter.Index] = ReplicaSettings.PromiseMicros;
        Script.Crash(voter, losesPower: false);
        script.Open(voter);
        script.Converge();
        Assert.Same(_old, script.Leader.Node);
    }

    private void Read(SimulatedNode node) => script.Execute(node, _key, OperationKind.Get)();

    /// <summary>The read renews an older lease, or waits for a round that gives a new one.</summary>
    private void TakeLease()
    {
        Read(_old);
        script.Until(() => Old.HoldsLease);
    }

    /// <summary>A firewall cuts the leader off, and resets its connections.</summary>
    private void CloseLinks()
    {
        _world.Network.SetApart(_old.Index);
        foreach (var voter in _voters)
            voter.Process!.Links.ClosedBy(_old);
    }

    private void WriteAtNewLeader()
    {
        script.Until(() => script.Shard.Leader is { Core.CanAppend: true } leader && leader.Node != _old);
        script.Execute(script.Leader.Node, _key, OperationKind.Set)();
    }

    /// <summary>The old leader has time for a wrong reply. The history shows whether it gave one.</summary>
    private void AskAndMeet(SimulatedNode node, OperationKind kind)
    {
        Assert.True(Old.Core!.IsLeading);
        var reply = script.Execute(node, _key, kind);
        script.Pass(10_000);
        _world.Network.Meet();
        reply();
    }
}
