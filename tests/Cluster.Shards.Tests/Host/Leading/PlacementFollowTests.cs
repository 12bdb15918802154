using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Topology.Reports;
using Cluster.Shards.UnsafeRecovery;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

/// <summary>A shard whose placement changes while clients write, through every node.</summary>
public sealed class PlacementFollowTests : ShardTestKit
{
    [Fact]
    [Trait("Guarantee", "G26")]
    public async Task A_shard_that_moves_from_node_to_node_rejects_no_command_loses_no_write_and_leaves_nothing_behind()
    {
        using var shards = BornOnTheFirst(nodes: 4);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        using var stop = new CancellationTokenSource();
        var loads = shards.Nodes.Select((node, n) => Load(node, n, stop.Token)).ToArray();

        await Place(shards, [0, 1, 2]);
        await Place(shards, [3, 1, 2]);
        await Until(() => !Directory.Exists(shards.Nodes[0].ShardFolder));
        Assert.False(shards.Nodes[0].Cell.HasLocalReplica);
        await Place(shards, [3]);
        await Place(shards, [0]);
        await stop.CancelAsync();
        string[] last = await Task.WhenAll(loads);
        for (int n = 0; n < last.Length; n++) Assert.Equal(last[n], await shards.Nodes[(n + 1) % 4].Client().GetUntilAnswered(0, $"k{n}"));
        // Removed replicas delete their data in the background.
        await Until(() => shards.Nodes.Skip(1).All(node => !Directory.Exists(node.ShardFolder)));
    }

    [Fact]
    public async Task A_replica_removed_while_unreachable_deletes_its_data_when_it_returns()
    {
        using var shards = BornOnTheFirst(nodes: 3);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Place(shards, [0, 1, 2]);
        shards.Network.Isolate(shards.Nodes[2].Id);
        Publish(shards, [0, 1]);
        await Until(() => shards.Leader?.Cell.Report.Replicas.Length == 2);
        Assert.True(Directory.Exists(shards.Nodes[2].ShardFolder));
        shards.Network.Reconnect(shards.Nodes[2].Id);
        await Until(() => !Directory.Exists(shards.Nodes[2].ShardFolder));
        Assert.Equal("1", await shards.Nodes[2].Client().GetUntilAnswered(0, "first"));
    }

    [Fact]
    [Trait("Guarantee", "G19")]
    public async Task A_new_replica_never_shows_an_empty_shard_to_READONLY_reads()
    {
        using var shards = BornOnTheFirst(nodes: 2);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var newcomer = shards.Nodes[1];
        var reader = newcomer.Client();
        reader.ReadOnly = true;
        Assert.Equal("1", await reader.GetUntilAnswered(0, "first"));
        shards.Network.Passes = (_, to, message) => to != newcomer.Id || message is not PullAnswerMessage;
        Publish(shards, [0, 1]);
        await Until(() => newcomer.Cell.State == ShardState.CatchingUp);
        Assert.Equal("1", await reader.GetUntilAnswered(0, "first"));
        shards.Network.Passes = null;
        await Until(() => newcomer.Cell.State is ShardState.Replicating or ShardState.Leading);
        Assert.Equal("1", await reader.GetUntilAnswered(0, "first"));
    }

    [Fact]
    public async Task A_preferred_leader_gets_no_leadership_while_its_node_is_leaving()
    {
        using var shards = BornOnTheFirst(nodes: 3);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Place(shards, [1, 0, 2]);
        var (leaving, leader) = (shards.Nodes[0], shards.Nodes[1]);
        bool given = false;
        shards.Network.Passes = (from, to, message) =>
        {
            if (from == leader.Id && to == leaving.Id && message is TimeoutNow) Volatile.Write(ref given, true);
            return true;
        };
        leaving.Actor!.Tell(NodeLeaves.Instance);
        await Until(() => leader.Cell.Report.Replicas.Any(replica => replica.Node == leaving.Id && replica.State == ShardState.Stopping));
        Publish(shards, [0, 1, 2]);
        for (int reports = 0; reports < 4; reports++)
        {
            var report = leader.Cell.Report;
            await Until(() => leader.Cell.Report != report);
        }

        Assert.False(Volatile.Read(ref given));
        await leaving.StopActor();
        leaving.StartActor();
        await Until(() => shards.Leader == leaving);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_node_without_a_replica_bounds_its_queue_while_no_leader_exists()
    {
        const int waiting = 16;
        using var shards =
            new TestShards(Sys, nodes: 1, settings: s => s with { QueueBatchesMax = waiting, WriteTimeout = TimeSpan.FromSeconds(18) },
            local: options => options with { StartsVacant = true });
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        var commands = new List<Task<string>>();
        for (int i = 0; i < 10 * waiting; i++)
        {
            commands.Add(client.Set(0, "k", "v"));
            // The queue in front of the actor must not be what rejects them.
            await Until(() => shards.Nodes[0].Router.QueueOf(0).Count == 0);
        }

        await Until(() => commands.Count(command => command.IsCompleted) == 9 * waiting);
        Assert.All(commands.Where(command => command.IsCompleted), command =>
            Assert.StartsWith("CLUSTERDOWN", command.Result, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_first_node_of_a_shard_resyncs_after_losing_its_data()
    {
        using var shards = BornOnTheFirst(nodes: 3);
        var first = shards.Nodes[0];
        await first.Client().SetUntilAcknowledged(0, "first", "1");
        await Place(shards, [1, 0, 2]);
        await first.Kill();
        Directory.Delete(first.ShardFolder, recursive: true);
        first.Start();
        await Until(
            () => shards.Leader?.Cell.Report.Replicas.Any(replica => replica.Node == first.Id && replica.Role != ShardRole.Learner) == true
            && first.Cell.State is ShardState.Replicating or ShardState.Leading);
        var reader = first.Client();
        reader.ReadOnly = true;
        Assert.Equal("1", await reader.GetUntilAnswered(0, "first"));
    }

    [Fact]
    public async Task A_copy_from_the_log_obeys_the_limit_and_is_stale_until_complete()
    {
        // The burst is 2 MiB, and one reply may exceed the limit.
        const int Limit = 2 << 20, AtOnce = 3 << 20, ValueBytes = 256 << 10, Values = 24;
        using var shards = BornOnTheFirst(nodes: 2, Limit);
        var (first, anew) = (shards.Nodes[0], shards.Nodes[1]);
        string value = new('v', ValueBytes);
        for (int i = 0; i < Values; i++) await first.Client().SetUntilAcknowledged(0, $"large{i}", value);
        using var stop = new CancellationTokenSource();
        var load = Load(first, 0, stop.Token);
        shards.Network.Passes = (_, to, message) => to != anew.Id || message is not PullAnswerMessage;
        Publish(shards, [0, 1]);
        await Until(() => anew.Cell.State == ShardState.CatchingUp);
        Assert.True(anew.Cell.IsStale);
        var clock = Stopwatch.StartNew();
        shards.Network.Passes = null;
        await Until(() => first.Cell.Report.Replicas.Count(replica => replica.Role != ShardRole.Learner) == 2);
        Assert.InRange(clock.Elapsed.TotalSeconds, ((double)ValueBytes * Values - AtOnce) / Limit, double.MaxValue);
        await Until(() => !anew.Cell.IsStale);
        await stop.CancelAsync();
        Assert.Equal(await load, await anew.Client().GetUntilAnswered(0, "k0"));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    public async Task The_only_voter_serves_again_when_its_missing_or_damaged_folder_is_restored(int voter, bool damaged)
    {
        using var shards = BornOnTheFirst(nodes: 2);
        var only = shards.Nodes[voter];
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Place(shards, [0, 1]);
        await Place(shards, [voter]);
        // As long as the removed replica has its files, they can repair the damage.
        await Until(() => !Directory.Exists(shards.Nodes[1 - voter].ShardFolder));
        await only.Client().SetUntilAcknowledged(0, "first", "2");
        // An opening records how far the log is synced: damage before that is no torn tail.
        await only.Kill();
        only.Start();
        await only.Kill();
        string segment = Directory.GetFiles(only.ShardFolder, "wal-*").Order(StringComparer.Ordinal).First();
        byte[] intact = await File.ReadAllBytesAsync(segment);
        // The first records too: a replica rebuilds a segment's header, or a single bit, without another copy.
        if (damaged) await File.WriteAllBytesAsync(segment, [.. intact[..256].Select(static b => (byte)~b), .. intact[256..]]);
        else Directory.Move(only.ShardFolder, only.ShardFolder + ".away");

        only.Start();
        await Until(() => only.Cell.State is ShardState.Fenced or ShardState.CatchingUp or ShardState.Leading);
        Assert.Equal(ShardState.Fenced, only.Cell.State);
        await only.Kill();

        if (damaged) await File.WriteAllBytesAsync(segment, intact);
        else Directory.Move(only.ShardFolder + ".away", only.ShardFolder);
        only.Start();
        Assert.Equal("2", await only.Client().GetUntilAnswered(0, "first"));
    }

    [Fact]
    public async Task A_replica_that_lost_its_folder_and_was_removed_meanwhile_becomes_vacant()
    {
        using var shards = BornOnTheFirst(nodes: 3);
        var removed = shards.Nodes[2];
        await Place(shards, [0, 1, 2]);
        await removed.Kill();
        await Place(shards, [0, 1]);
        Directory.Delete(removed.ShardFolder, recursive: true);
        removed.Start();
        await Until(() => removed.Cell.State == ShardState.Fenced || !removed.Cell.HasLocalReplica);
        Publish(shards, [0, 1]);
        await Until(() => !removed.Cell.HasLocalReplica);
        await removed.Client().SetUntilAcknowledged(0, "first", "1");
    }

    [Fact]
    public async Task A_lost_folder_whose_giving_up_was_saved_late_does_not_block_a_roll_call()
    {
        using var shards = BornOnTheFirst(nodes: 2);
        var (caller, lost) = (shards.Nodes[0], shards.Nodes[1]);
        await Place(shards, [0, 1]);
        await caller.Kill();
        await lost.Kill();
        Directory.Delete(lost.ShardFolder, recursive: true);
        lost.Start();
        await Until(() => lost.Cell.State == ShardState.Fenced);
        Publish(shards, [0, 1]);
        shards.Network.Reconnect(caller.Id);
        Assert.Equal(Holding.LostFolder, await CallAsync());

        var (state, saved) = (lost.StateFile.Find(0)!.Value, new TaskCompletionSource<Exception?>());
        lost.StateFile.Save(0, state with { Incarnation = -state.Incarnation }, failure => Task.Run(() => saved.SetResult(failure)));
        Assert.Null(await saved.Task.WaitAsync(Patience));
        Assert.Equal(Holding.Nothing, await CallAsync());

        Task<Holding> CallAsync()
        {
            var holding = new TaskCompletionSource<Holding>(TaskCreationOptions.RunContinuationsAsynchronously);
            shards.Network.Passes = (_, _, message) =>
                message is not RollCallMessage { Kind: RollCallKind.Answer } answer || holding.TrySetResult(answer.Standing.Holding);
            lost.Actor!.Tell(new ShardInbound(caller.Id, new RollCallMessage(RollCallKind.Call, 1, default, [], [])));
            return holding.Task.WaitAsync(Patience);
        }
    }

    [Fact]
    public async Task A_leader_reports_a_removed_replica_until_the_removal_is_committed()
    {
        using var shards = BornOnTheFirst(nodes: 3);
        var (leader, removed) = (shards.Nodes[0], shards.Nodes[2]);
        await Place(shards, [0, 1, 2]);
        await leader.Client().SetUntilAcknowledged(0, "first", "1");
        var led = new LedShards(leader.Id);
        using var disk = new ManualResetEventSlim();
        shards.Nodes[1].Files.FailingSyncs = path => path.Contains("wal-", StringComparison.Ordinal) && !disk.Wait(Patience);
        try
        {
            await Place(shards, [0, 1]);
            Assert.False(IsReportedWithout());
        }
        finally
        {
            disk.Set();
        }

        await Until(IsReportedWithout);

        bool IsReportedWithout()
        {
            led.Refresh(leader.Shards);
            return led.All is [var shard] && !shard.Voters.Contains(removed.Id) && !shard.Learners.Contains(removed.Id);
        }
    }

    [Fact]
    public async Task A_test_node_can_be_killed_while_it_gives_up_its_replica()
    {
        var (disk, slowDisk) = (Task.CompletedTask, new TaskCompletionSource());
        using var shards = BornOnTheFirst(nodes: 2, runBlocking: step => disk.ContinueWith(_ => step(), TaskScheduler.Default));
        var removed = shards.Nodes[1];
        await Place(shards, [0, 1]);
        disk = slowDisk.Task;
        Publish(shards, [0]);
        await Until(() => removed.IsOpening);
        var killed = removed.Kill();
        await Until(() => removed.Actor is null);
        slowDisk.SetResult();
        await killed;
        Assert.False(Directory.Exists(removed.ShardFolder));
    }

    private TestShards BornOnTheFirst(int nodes, long copyBytesPerSecond = 0, Action<Action>? runBlocking = null)
    {
        var first = new Guid("00000000-0000-0000-0000-000000000001");
        var shards = new TestShards(
            Sys, nodes, settings: s => s with { BalanceLeadersAfter = TimeSpan.FromSeconds(1) }, local: options => options with
        {
            Initial = new Configuration(Lsn.None, [new Member(first, 1)], []),
            InitialIncarnation = options.StateFile.NodeId == first ? 1 : 0,
            StartsVacant = options.StateFile.NodeId != first && options.StateFile.Find(0) is null,
            RunBlocking = runBlocking ?? options.RunBlocking,
        })
        {
            CopyBytesPerSecond = copyBytesPerSecond,
        };
        shards.StartAll();
        return shards;
    }

    private async Task Place(TestShards shards, int[] nodes)
    {
        Publish(shards, nodes);
        var wanted = nodes.Select(n => shards.Nodes[n].Id).ToHashSet();
        await Until(() => shards.Leader is { } leader && leader.Id == shards.Nodes[nodes[0]].Id
            && leader.Cell.Report is { Leads: true } report && report.Replicas.All(r => r.Role != ShardRole.Learner)
                && wanted.SetEquals(report.Replicas.Select(r => r.Node)));
    }

    private void Publish(TestShards shards, int[] nodes)
    {
        var entries = shards.Nodes.Select((n, i) => new NodeEntry(n.Id, $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")).ToImmutableArray();
        var content =
            TopologyContent.Initial(shards.ClusterId, 1, 3, entries) with { Placements = [[.. nodes.Select(n => shards.Nodes[n].Id)]] };
        Sys.EventStream.Publish(new TopologySnapshot(1, content, [.. entries.Select(_ => NodeStatus.Up)]));
    }

    /// <summary>Overwrites one key until it is stopped, and returns the last value. Every write must succeed.</summary>
    private static async Task<string> Load(TestShardNode node, int n, CancellationToken stop)
    {
        var client = node.Client();
        client.Session = new ConnectionSession();
        int i = 0;
        do Assert.Equal("OK", await client.Set(0, $"k{n}", $"{++i}"));
        while (!stop.IsCancellationRequested);
        return $"{i}";
    }
}
