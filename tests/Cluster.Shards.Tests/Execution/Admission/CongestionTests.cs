using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Admission;

public sealed class CongestionTests : ShardTestKit
{
    [Fact]
    public void The_held_lane_nearest_to_its_timeout_resumes_first()
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var held = new HeldBatches();
        foreach (long submittedAt in (long[])[2, 3, 1])
        {
            var batch = CommandBatch.Rent();
            batch.Owner = new TestClient(router);
            batch.Progress.SubmittedAt = submittedAt;
            held.Add(new HeldBatch(batch));
        }

        Assert.Equal([1L, 2L, 3L], held.ReadyLanes().Select(lane => held.FirstReady(lane)!.Batch.Progress.SubmittedAt));
    }

    [Fact]
    public void A_lane_that_has_finished_a_batch_goes_behind_the_other_held_lanes()
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var (held, pipeline, other) = (new HeldBatches(), new TestClient(router), new TestClient(router));
        foreach (long submittedAt in (long[])[1, 2, 3])
        {
            var batch = CommandBatch.Rent();
            (batch.Owner, batch.Progress.SubmittedAt) = (submittedAt < 3 ? pipeline : other, submittedAt);
            held.Add(new HeldBatch(batch));
        }

        held.RemoveFirst(held.FirstReady(held.ReadyLanes()[0])!);
        Assert.Equal([3L, 2L], held.ReadyLanes().Select(lane => held.FirstReady(lane)!.Batch.Progress.SubmittedAt));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Writes_beyond_the_pending_limit_wait_instead_of_being_rejected()
    {
        using var shards = new TestShards(Sys, nodes: 1, settings: s => s with { WriteTimeout = Patience, CommitLagMax = TimeSpan.Zero });
        shards.StartAll();
        var node = shards.Nodes[0];
        var client = node.Client();
        await client.SetUntilAcknowledged(0, "first", "1");

        // Submitted on the actor's thread, all 320,000 operations arrive before any commits. Only 262,144 may be pending.
        var replies = new TaskCompletionSource<Task<string[]>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var trigger = CommandBatch.Rent();
        trigger.Add(CommandKind.Count);
        trigger.Owner = new Callback(() => replies.SetResult(Task.WhenAll(Enumerable.Range(0, 16).Select(_ => client.One(0, batch =>
        {
            batch.Arguments.AddSetMany();
            for (int i = 0; i < 20_000; i++) batch.Arguments.AddPair(BitConverter.GetBytes(i), "v"u8);
        })))));
        Assert.True(node.Router.QueueOf(0).Submit(trigger));

        Assert.All(await await replies.Task.WaitAsync(Patience), reply => Assert.Equal("OK", reply));
    }

    private sealed class Callback(Action completed) : IBatchOwner
    {
        public void Completed(CommandBatch batch)
        {
            batch.Release();
            completed();
        }
    }
}
