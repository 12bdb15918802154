using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>S11 and C34 for data commands. The hash has expired, and the sweep has not found it yet.</summary>
public sealed class ExpiredCollectionTests : PartTestKit
{
    public ExpiredCollectionTests()
    {
        Lead();
        var batch = Call("hset", "h", "f", "v");
        TestClient.AddCall(batch, "hsetex", "last", "PX", "1", "FIELDS", "1", "f", "v");
        TestClient.AddCall(batch, "hsetex", "mixed", "EX", "1", "FIELDS", "1", "f", "v");
        TestClient.AddCall(batch, "hset", "mixed", "stays", "v");
        batch.Arguments.AddWithNumber(CommandKind.Expire, "h"u8, -1000);
        Scheduler.Execute(batch);
        Commit();
        Node.Advance(seconds: 0.01);
    }

    [Theory, InlineData("hget"), InlineData("hdel")]
    public void The_reply_waits_for_the_commit_of_the_delete_even_under_the_local_policy(string command)
    {
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Local);
        var dependency = appender.Evaluate(Call(command, "h", "f"), Core.Term).Dependency;
        Assert.False(Store.Find("h"u8).Found);
        Assert.Equal(Store.LastLsn, dependency.Commit);
    }

    [Fact]
    public void A_read_does_not_wait_for_the_commit_policy()
    {
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.All);
        var dependency = appender.Evaluate(Call("hget", "h", "f"), Core.Term).Dependency;
        Assert.Equal(ReplyDependency.Look(Store.LastLsn), dependency);
    }

    [Fact]
    public void A_read_that_times_out_gets_a_definite_error()
    {
        Scheduler.Execute(Call("hget", "h", "f"));
        Scheduler.Advance(Now + 60_000_000);
        Assert.True(TestClient.IsRefusal(Replies[1]), Replies[1]);
    }

    [Theory, InlineData("hget"), InlineData("hdel")]
    public void A_command_that_meets_an_expired_field_waits_for_the_record_that_hides_it(string command)
    {
        Node.Advance(seconds: 1);
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Local);
        Assert.Equal(Store.LastLsn.Next, appender.Evaluate(Call(command, "mixed", "f"), Core.Term).Dependency.Commit);
    }

    [Fact]
    public void A_replica_hides_expired_fields_and_a_hash_without_others_and_appends_nothing()
    {
        Node.Advance(seconds: 1);
        var (batch, last) = (Call("hlen", "mixed"), Store.LastLsn);
        batch.Add(CommandKind.Exists, "last"u8);
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Quorum);
        Assert.True(CommittedReader.TryEvaluate(Store, appender, batch, Node.Services.Hybrid.Now, out _));
        Assert.Equal((":1", "0", last), (TestClient.Text(batch, 0), TestClient.Text(batch, 1), Store.LastLsn));
    }

    [Theory, InlineData(0.5, ReplyKind.Array), InlineData(1, ReplyKind.Nil)]
    internal void EXEC_fails_once_a_field_of_a_watched_hash_has_expired(double seconds, ReplyKind reply)
    {
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Quorum);
        var (watch, exec) = (Batch(CommandKind.Watch, "mixed"u8), Batch(CommandKind.Count));
        appender.Evaluate(watch, Core.Term);
        Node.Advance(seconds);
        TestClient.AddTransaction(exec, b => b.Add(CommandKind.Set, "k"u8, "v"u8), ("mixed", WatchToken.Read(watch.ReplyBytes(0))));
        appender.Evaluate(exec, Core.Term);
        Assert.Equal(reply, exec.ReplyTo(1).Kind);
    }

    private CommandBatch Call(params string[] command)
    {
        var batch = CommandBatch.Rent();
        TestClient.AddCall(batch, command);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        return batch;
    }
}
