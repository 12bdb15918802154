using Cluster.Actors.Peers;
using Cluster.PlantedBugs;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.Scripts;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Bugs;

/// <summary>The cases in which a wrong round of the links shows (R27 to R29, C73).</summary>
internal sealed class RoundCases(Script script)
{
    private static readonly SimulationOptions Three = Script.Defaults with { Reads = ReadMode.Quorum, DamagesFiles = false };

    public static readonly IReadOnlyDictionary<string, SimulationOptions> ByBug = new Dictionary<string, SimulationOptions>
    {
        [nameof(PlantedBug.ReadJoinsSentQuestion)] = Of(Three, static run => run.ReadBeginsWhileAnswerTravels()),
        [nameof(PlantedBug.AnswerOfLaterTermCounts)] = Of(Three, static run => run.OnlyRoundsReachOldLeader()),
        [nameof(PlantedBug.TermWithdrawnLate)] = Of(Three, static run => run.OnlyRoundsReachOldLeader()),
        [nameof(PlantedBug.AnswerOfLostIncarnationCounts)] = Of(Three, static run => run.VoterAnswersAfterLosingItsFolder()),
        [nameof(PlantedBug.AnswerOfLearnerCounts)] = Of(Three with { HasReaders = true }, static run => run.OnlyReaderAnswers()),
        [nameof(PlantedBug.AnswerOfEarlierSeriesCounts)] = Of(Three with { Spares = 1 }, static run => run.AnswerOutlastsItsRounds()),
        [nameof(PlantedBug.OneAnswerIsEnough)] = Of(Three with { Replicas = 5 }, static run => run.Read()),
        [nameof(PlantedBug.RoundsKeepOldVoters)] = Of(Three with { Spares = 1 }, static run => run.MajorityGrows()),
        [nameof(PlantedBug.RoundBeforeNoOp)] = Of(Three, static run => run.NewLeaderIsReadAtOnce()),
        [nameof(PlantedBug.AnswerCountsAsEcho)] = Of(Three, static run => run.FollowersAreStuck()),
        [nameof(SeamBug.TermKeptAfterClosing)] = Of(Three, static run => run.VoterIsAskedWhileItReopens()),
        [nameof(SeamBug.WaitingReadOvertaken)] = Of(Three, static run => run.WriteFollowsWaitingRead()),
    };

    private readonly SimulatedWorld _world = script.World;
    private readonly HistoryKey _key = script.World.Clients.NewKey(0, KeyWorkload.Register);
    private readonly SimulatedNode _old = script.Leader.Node;
    private readonly SimulatedNode[] _voters =
        [.. script.Followers.Where(static replica => replica.Core!.Role == ReplicaRole.Follower).Select(static replica => replica.Node)];

    private ReplicaCore Old => _old.Find(script.Shard)!.Core!;

    private static SimulationOptions Of(SimulationOptions options, Action<RoundCases> steps) =>
        options with { Script = Script.Of(script => steps(new RoundCases(script))) };

    private static bool IsOfRound(Packet packet) => packet.Kind is PeerItemKind.ReadQuestion or PeerItemKind.ReadAnswer;

    private void ReadBeginsWhileAnswerTravels()
    {
        (_world.Network.MinimumDelay, _world.Network.MeanDelay) = (5_000, 1);
        var first = BeginRead(_old);
        script.Pass(7_000);
        Read();
        first();
    }

    private void OnlyRoundsReachOldLeader()
    {
        CloseLinks();
        script.Execute(NewLeader(), _key, OperationKind.Set)();
        _world.Network.Meet();
        ReadWhileDropping(packet => (packet.From == _old || packet.To == _old) && !IsOfRound(packet));
    }

    private void VoterAnswersAfterLosingItsFolder()
    {
        var node = _voters[0];
        Script.Crash(node, losesPower: false);
        node.Disk.Files.DeleteFolder(SimulatedDisk.FolderOf(script.Shard));
        node.Disk.Files.SyncFolder(SimulatedDisk.Folder);
        script.Shard.Replicas[node.Index].FolderDeleted();
        // Its pulls would get it a new incarnation.
        bool IsItsPull(Packet packet) => packet.From == node && packet.Kind == PeerItemKind.Pull;
        _world.Network.Drops = IsItsPull;
        node.Start();
        script.Until(() => node.Find(script.Shard)!.Core is { Incarnation: < 0, Leader: not null });
        ReadWhileDropping(packet => IsItsPull(packet) || (packet.From == _voters[1] && IsOfRound(packet)));
    }

    private void OnlyReaderAnswers()
    {
        script.Until(() => script.Shard.AllServe && Old.Configuration.IsReader(_world.FirstReaders[0]));
        ReadWhileDropping(packet => _voters.Contains(packet.From) && IsOfRound(packet));
    }

    /// <summary>The rounds of each configuration number their questions from 1.</summary>
    private void AnswerOutlastsItsRounds()
    {
        List<Packet> answers = [];
        _world.Network.Drops = packet =>
        {
            if (packet.Kind == PeerItemKind.ReadAnswer)
                answers.Add(packet);
            return false;
        };
        Read();
        AddVoter();
        _world.Network.Drops = IsOfRound;
        var reply = BeginRead(_old);
        script.Pass(1_000);
        answers.ForEach(_old.Process!.Links.Receive);
        _world.Network.Drops = null;
        reply();
    }

    private void MajorityGrows()
    {
        Read();
        AddVoter();
        Read();
    }

    private void NewLeaderIsReadAtOnce()
    {
        CloseLinks();
        Array.ForEach(_voters, static node => node.Disk.Slowness = 10);
        BeginRead(NewLeader())();
    }

    /// <summary>Their links still answer, also for the reads that the leader's shard evaluates.</summary>
    private void FollowersAreStuck()
    {
        long until = _world.Loop.Now + 2 * DrawnSettings.ElectionTimeoutMicros;
        foreach (var voter in _voters)
            voter.Find(script.Shard)!.StalledUntil = until;
        while (Old.IsLeading)
        {
            if (_world.Loop.Now >= until)
                _world.Fail("a leader stays although its followers are stuck");
            script.Send(_old, static batch => CollectionCodec.Call(batch, "LLEN", "list"));
            script.Pass(100_000);
        }
    }

    private void VoterIsAskedWhileItReopens()
    {
        var write = script.Execute(_old, _key, OperationKind.Set);
        script.FailNextSync(_voters[0], SimulatedDisk.FolderOf(script.Shard));
        write();
        script.Until(() => _voters[0].Find(script.Shard)!.Core is null);
        ReadWhileDropping(packet => packet.From == _voters[1] && IsOfRound(packet));
    }

    /// <summary>A transfer drops the replies of reads that wait, and the next leader evaluates them.</summary>
    private void WriteFollowsWaitingRead()
    {
        var connection = new Connection(_world, _old.Process!);
        var (get, set) = (_world.Clients.NewOperation(_key, OperationKind.Get), _world.Clients.NewOperation(_key, OperationKind.Set));
        _world.Network.Drops = IsOfRound;
        var read = script.Send(_old, batch => ValueCodec.Add(batch, get), on: connection);
        var write = script.Send(_old, batch => ValueCodec.Add(batch, set), on: connection);
        script.Pass(100_000);
        _world.Network.Drops = null;
        script.Order(CommandKind.Transfer, _voters[0]);
        write();
        if (read() != "")
            _world.Fail("a read sees a later write of its connection");
    }

    private Func<string> BeginRead(SimulatedNode node) => script.Execute(node, _key, OperationKind.Get);

    private void Read() => BeginRead(_old)();

    /// <summary>The leader has time to ask all voters, and to give a wrong reply.</summary>
    private void ReadWhileDropping(Predicate<Packet> drops)
    {
        _world.Network.Drops = drops;
        var reply = BeginRead(_old);
        script.Pass(50_000);
        _world.Network.Drops = null;
        reply();
    }

    private void AddVoter()
    {
        script.Order(CommandKind.AddVoter, _world.Nodes.Single(node => node != _old && !_voters.Contains(node)));
        script.Until(() => Old.CommittedConfiguration.Voters.Length == 4);
    }

    /// <summary>A firewall cuts the leader off, and resets its connections. Soon after a start that would release no voter.</summary>
    private void CloseLinks()
    {
        script.Pass(DrawnSettings.ElectionTimeoutMicros);
        _world.Network.SetApart(_old.Index);
        foreach (var voter in _voters)
            voter.Process!.Links.ClosedBy(_old);
    }

    private SimulatedNode NewLeader()
    {
        script.Until(() => script.Shard.Leader is { Core.CanAppend: true } leader && leader.Node != _old);
        return script.Leader.Node;
    }
}
