using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

/// <summary>S11 for data commands. The hash has expired, and the sweep has not found it yet.</summary>
public sealed class ExpiredCollectionTests : PartTestKit
{
    public ExpiredCollectionTests()
    {
        Lead();
        var batch = Call("hset", "h", "f", "v");
        batch.AddWithNumber(CommandKind.Expire, "h"u8, -1000);
        Parts.Executor.Execute(batch);
        Commit();
        Node.Advance(seconds: 0.01);
    }

    [Theory, InlineData("hget"), InlineData("hdel")]
    public void The_reply_waits_for_the_commit_of_the_delete_even_under_the_local_policy(string command)
    {
        var evaluator = new CommandEvaluator(Store, Node.Services.Hybrid, WritePolicy.Local);
        var dependency = ReplyDependency.None;
        evaluator.Evaluate(Call(command, "h", "f"), 0, Core.Term, fetched: null, ref dependency);
        Assert.False(Store.Find("h"u8).Found);
        Assert.Equal(Store.LastLsn, dependency.Commit);
    }

    [Fact]
    public void A_read_does_not_wait_for_the_commit_policy()
    {
        var evaluator = new CommandEvaluator(Store, Node.Services.Hybrid, WritePolicy.All);
        var dependency = ReplyDependency.None;
        evaluator.Evaluate(Call("hget", "h", "f"), 0, Core.Term, fetched: null, ref dependency);
        Assert.Equal(ReplyDependency.Look(Store.LastLsn), dependency);
    }

    [Fact]
    public void A_read_that_times_out_gets_a_definite_error()
    {
        Parts.Executor.Execute(Call("hget", "h", "f"));
        Parts.Executor.Tick(Now + 60_000_000);
        Assert.True(TestClient.IsRefusal(Replies[1]), Replies[1]);
    }

    private CommandBatch Call(params string[] command)
    {
        var batch = CommandBatch.Rent();
        TestClient.AddCall(batch, command);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        return batch;
    }
}
