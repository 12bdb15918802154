using System.Runtime.CompilerServices;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Threads;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Routing;

/// <summary>Single writes of several connections that travel as one batch (C29).</summary>
public sealed class CombinedWriteTests : ShardTestKit
{
    private readonly ManualTimeProvider _time = new();

    [Fact]
    public async Task Combined_pushes_share_a_record_and_an_error_concerns_only_its_own_client()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var node = shards.Nodes[0];
        await node.Client().SetUntilAcknowledged(0, "string", "1");
        var before = node.Store.LastLsn;

        string[] replies = await Together(node.Router, 4, (client, i) => client.Call(0, "rpush", i == 1 ? "string" : "list", "v"));

        Assert.StartsWith("WRONGTYPE", replies[1]);
        Assert.Equal([1, 2, 3], new[] { replies[0], replies[2], replies[3] }.Select(NumberOf));
        Assert.Equal(1, KeyRecords.CountAfter(node.Store, before));
    }

    [Fact]
    public async Task Combined_writes_in_flight_at_a_dead_leader_apply_exactly_once()
    {
        const int rounds = 60, clients = 70;
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(18) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var node = shards.Nodes.First(other => other != leader);
        var counts = new List<int>();
        for (int round = 0; round < rounds; round++)
        {
            var before = node.Store.LastLsn;
            var replies = Together(node.Router, clients, (client, _) => client.Call(0, "hincrby", "hash", "count", "1"));
            if (round == rounds / 2)
            {
                Assert.True(SpinWait.SpinUntil(() => node.Store.LastLsn > before, TimeSpan.FromSeconds(20)));
                shards.Network.Isolate(leader.Id);
                await leader.Kill();
            }

            counts.AddRange((await replies).Select(NumberOf));
        }

        Assert.Equal(Enumerable.Range(1, rounds * clients), counts.Order());
        Assert.Equal(rounds * clients, node.Router.Combiners.Counters.Combined);
    }

    [Fact]
    public async Task A_command_that_waits_for_the_disk_does_not_hold_the_writes_of_other_clients()
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var node = shards.Nodes[0];
        await node.Client().SetUntilAcknowledged(0, "first", "1");
        string cold = new('k', 1000);
        await node.Client().Call(0, "sadd", cold, new string('m', 3500));
        for (int i = 0; i < 60; i++) await node.Client().SetUntilAcknowledged(0, "filler", new string('f', 8 << 10));
        var disk = new TaskCompletionSource();
        node.Files.ReadsWaitFor = disk.Task;

        var writes = new Task<string>[3];
        var all = Together(node.Router, 3, (client, i) => writes[i] = client.Call(0, "sadd", i == 1 ? cold : "hot", $"{i}"));
        try
        {
            await Task.WhenAll(writes[0], writes[2]);
            Assert.False(writes[1].IsCompleted);
        }
        finally
        {
            disk.SetResult();
        }

        Assert.Equal([1, 1, 1], (await all).Select(NumberOf));
        Assert.Equal(3, node.Router.Combiners.Counters.Combined);
    }

    [Fact]
    public async Task A_long_command_does_not_hold_the_writes_that_a_follower_has_combined_with_it()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { CommandTimeLimit = TimeSpan.FromSeconds(15) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var node = shards.Nodes.First(other => other != leader);
        await node.Client().SetUntilAcknowledged(0, "first", "2");

        var writes = new Task<string>[3];
        var all = Together(node.Router, 3, (client, i) =>
            writes[i] = i == 1 ? client.Call(0, "eval", "while true do end", "1", "other") : client.Call(0, "rpush", "list", "v"));
        Assert.Equal([1, 2], (await Task.WhenAll(writes[0], writes[2])).Select(NumberOf));
        Assert.False(writes[1].IsCompleted);
        Assert.Equal(3, node.Router.Combiners.Counters.Combined);

        while (!all.IsCompleted) await node.Client().Call(0, "script", "kill");
        Assert.Contains("Script killed", await writes[1]);
    }

    [Fact]
    public async Task A_queue_without_a_shard_refuses_each_write_definitely()
    {
        var router = new ShardRouter(1, new ShardSettings(), _time);
        Assert.All(await Together(router, 33, (client, _) => client.Set(0, "k", "v")), reply => Assert.StartsWith("TRYAGAIN", reply));
        Assert.Equal(33, router.Combiners.Counters.Refused);
    }

    [Theory]
    [InlineData("ERR a fault of the client", 0, true)]
    [InlineData("ERR a fault of the client", 60, false)]
    [InlineData("UNKNOWN outcome unknown", 0, false)]
    public void A_session_is_used_again_only_while_it_is_young_and_has_no_loose_ends(string error, int seconds, bool isUsedAgain)
    {
        var router = ServedRouter();
        var first = Assert.Single(TwoWrites(router));
        var session = first.Session;
        Assert.NotSame(session, Assert.Single(TwoWrites(router)).Session);
        first.Reject(TestClient.Bytes(error));
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Equal(isUsedAgain, session == Assert.Single(TwoWrites(router)).Session);
    }

    [Fact]
    public void Writes_stay_apart_for_a_while_after_a_batch_was_taken_apart()
    {
        var router = ServedRouter();
        var combined = Assert.Single(TwoWrites(router));
        combined.Deferral.Begin(1);
        combined.Reject("ERR"u8);
        Assert.True(router.QueueOf(0).TryTake(out var deferred));
        Assert.IsType<TestClient>(deferred.Owner);
        Assert.Equal(2, TwoWrites(router).Count);
        _time.Advance(WriteCombiner.Suspension);
        Assert.Single(TwoWrites(router));
    }

    [Fact]
    public void The_spare_sessions_of_a_shard_that_is_gone_are_freed()
    {
        var router = ServedRouter();
        var spare = LeaveSpare();
        GC.Collect();
        Assert.True(spare.IsAlive);

        router.Forget(0);

        GC.Collect();
        Assert.False(spare.IsAlive);
        GC.KeepAlive(router);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference LeaveSpare()
        {
            var combined = Assert.Single(TwoWrites(router));
            var session = new WeakReference(combined.Session);
            combined.Reject("ERR a fault of the client"u8);
            return session;
        }
    }

    private static int NumberOf(string reply) => int.Parse(reply.Trim(':', '|', '\r', '\n'));

    private static Task<string[]> Together(ShardRouter router, int clients, Func<TestClient, int, Task<string>> write)
    {
        using var pass = new BusyPass();
        return Task.WhenAll(Enumerable.Range(0, clients)
            .Select(i => write(new TestClient(router) { Policy = WritePolicy.Quorum, Session = new ConnectionSession() }, i)));
    }

    /// <summary>Returns the batches that reach the shard.</summary>
    private static List<CommandBatch> TwoWrites(ShardRouter router)
    {
        _ = Together(router, 2, (client, _) => client.Set(0, "k", "v"));
        var batches = new List<CommandBatch>();
        while (router.QueueOf(0).TryTake(out var batch)) batches.Add(batch);
        return batches;
    }

    private ShardRouter ServedRouter()
    {
        var router = new ShardRouter(1, new ShardSettings(), _time);
        router.QueueOf(0).Attach(() => { });
        return router;
    }

    /// <summary>Makes the calling thread a loop with many clients. What is posted runs at its end.</summary>
    private sealed class BusyPass : WorkLoop, IDisposable
    {
        private readonly List<IThreadPoolWorkItem> _posted = [];

        public BusyPass() => Current = this;

        public override bool HasOtherWork => true;

        public override void Post(IThreadPoolWorkItem work) => _posted.Add(work);

        public override void PostUrgent(IThreadPoolWorkItem work) => Post(work);

        public override void PostTurn(IThreadPoolWorkItem turn) => ThreadPool.UnsafeQueueUserWorkItem(turn, preferLocal: false);

        public override void Defer(IThreadPoolWorkItem work) => Post(work);

        public void Dispose()
        {
            Current = null;
            _posted.ForEach(Execute);
        }
    }
}
