using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>The limits on the time that commands take on the actor, and on their memory.</summary>
public sealed class CostlyCommandTests : PartTestKit
{
    public CostlyCommandTests() : base(new ShardSettings { ActorStepsMax = 10_000 }) => Lead();

    [Fact]
    public void A_pipeline_of_costly_commands_is_spread_over_turns()
    {
        Scheduler.Execute(Calls(1, ["rpush", "list", .. Enumerable.Repeat("e", 1000)]));
        Commit();
        Scheduler.Execute(Calls(100, "lpos", "list", "absent"));
        for (long before = 0; Scheduler.HasHeld || before == 0; Scheduler.ResumeHeld())
        {
            Assert.InRange(Parts.Execution.Appender.Commands - before, 1, 20);
            before = Parts.Execution.Appender.Commands;
            EndTurn();
        }

        Commit();
        Assert.Equal([":1000", "$-1"], Replies);
    }

    [Fact]
    public void A_short_command_that_writes_many_pages_spends_the_turn()
    {
        Scheduler.Execute(Calls(1, ["rpush", "list", .. Enumerable.Repeat(new string('e', 201), 300)]));
        Assert.False(Scheduler.Long.Any);
        Assert.True(Parts.Execution.Appender.IsTurnSpent);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(200, 2)]
    [InlineData(300, 4)]
    public void A_run_of_commands_ends_before_it_has_too_many_arguments(int elements, int records)
    {
        var before = Store.LastLsn;
        Scheduler.Execute(Calls(4, ["rpush", "list", .. Enumerable.Repeat("e", elements)]));
        Assert.Equal(records, Store.LastLsn - before);
    }

    [Theory]
    [InlineData("for i = 1, 50 do redis.call('del', 'k'); redis.call('setrange', 'k', 500000, 'x') end")]
    [InlineData("redis.call('setrange', 'k', 500000, 'x'); for i = 1, 50 do redis.call('getrange', 'k', 0, -1) end")]
    public void A_script_that_copies_large_strings_leaves_the_actor(string script)
    {
        Scheduler.Execute(Calls(1, "eval", script, "0"));
        Assert.True(Scheduler.Long.Any);
        FinishLongCommand();
        Assert.Equal(["$-1"], Replies);
    }

    [Fact]
    public void The_large_reply_of_a_long_command_is_deferred_while_the_reply_memory_is_full()
    {
        var batch = Calls(1, "eval", "return string.rep('x', 2000000)", "0");
        batch.Allowance = ReplyAllowance.Of(ReplyAllowance.NewChain(), ReplyAllowance.BytesMax);
        Node.Services.ReplyMemory.AccountFor(2_000_000)!.Add(1L << 30);
        Scheduler.Execute(batch);
        Assert.True(Scheduler.Long.Any);
        FinishLongCommand();
        Assert.Equal(["deferred"], Replies);
    }

    [Fact]
    public void A_reply_that_has_found_no_memory_is_built_again_only_when_there_is_some()
    {
        var account = Node.Services.ReplyMemory.AccountFor(2_000_000)!;
        account.Add(1L << 30);
        Submit();
        FinishLongCommand();
        Submit();
        Submit();
        Assert.Equal((3, false), (Replies.Count(reply => reply == "deferred"), Scheduler.Long.Any));

        account.Add(-(1L << 30));
        Submit();
        Assert.True(Scheduler.Long.Any);

        void Submit()
        {
            var batch = Calls(1, "eval", "return string.rep('x', 2000000)", "0");
            batch.Allowance = ReplyAllowance.Of(ReplyAllowance.NewChain(), ReplyAllowance.BytesMax);
            Scheduler.Execute(batch);
        }
    }

    [Fact, Trait("Tier", "2")]
    public void A_command_that_multiplies_a_value_is_stopped_before_it_has_built_its_result()
    {
        Scheduler.Execute(Calls(1, "rpush", "list", new string('e', 100_000)));
        Commit();
        var gets = Enumerable.Repeat<string[]>(["get", "#"], 5000).SelectMany(pair => pair);
        Scheduler.Execute(Calls(1, ["sort", "list", "by", "nosort", .. gets, "store", "copies"]));
        FinishLongCommand();
        Assert.Equal([":1", "ERR the command needs too much memory"], Replies.Select(reply => reply.Split(": it may build")[0]));
    }

    private CommandBatch Calls(int count, params string[] command)
    {
        var batch = CommandBatch.Rent();
        for (int i = 0; i < count; i++) TestClient.AddCall(batch, command);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        return batch;
    }

    private void FinishLongCommand()
    {
        Node.RunDiskWork();
        EndTurn();
        Scheduler.LongCommandDone(Posted.OfType<LongCommand>().Single());
        Commit();
    }
}
