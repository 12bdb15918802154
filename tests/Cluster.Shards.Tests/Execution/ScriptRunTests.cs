using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>C21 for the scripts of a pipeline.</summary>
public sealed class ScriptRunTests : PartTestKit
{
    private const string Count = "return redis.call('hincrby', KEYS[1], 'n', 1)";

    public ScriptRunTests() => Lead();

    [Fact]
    public void Scripts_share_a_record_and_see_the_writes_before_them()
    {
        var (replies, records) = Run(Count, Count, "redis.call('expire', KEYS[1], 100); return redis.call('hlen', KEYS[1])", Count);
        Assert.Equal([":1", ":2", ":1", ":3"], replies);
        Assert.Equal(1, records);
    }

    [Fact]
    public void A_script_that_fails_keeps_its_earlier_writes_and_spares_the_others()
    {
        var (replies, records) = Run(Count, "redis.call('hincrby', KEYS[1], 'n', 10); return redis.error_reply('NO way')", Count);
        Assert.Equal([":1", "NO way", ":12"], replies);
        Assert.Equal(1, records);
    }

    [Fact]
    public void A_script_that_breaks_a_limit_changes_nothing_and_the_others_run_once()
    {
        var (replies, _) = Run(Count, "redis.call('hincrby', KEYS[1], 'n', 10); return string.rep('x', 1e9)", Count);
        Assert.Equal((":1", ":2"), (replies[0], replies[2]));
        Assert.Contains("memory", replies[1]);
    }

    [Fact]
    public void A_script_that_aborts_changes_nothing_even_under_pcall_and_the_others_run_once()
    {
        var (replies, _) = Run(Count, "redis.call('hincrby', KEYS[1], 'n', 10); pcall(redis.abort, 'no\\r\\nway'); return 0", Count);
        Assert.Equal([":1", "ERR the script has aborted, and has changed nothing: no way", ":2"], replies);
    }

    [Theory]
    [InlineData("return redis.call('incr', KEYS[1])")]
    [InlineData("return redis.call('setbit', KEYS[1], 1, 1)")]
    [InlineData("redis.call('hset', KEYS[1], 'f', 'v'); return redis.call('del', KEYS[1])")]
    [InlineData("redis.log(redis.LOG_WARNING, 'here'); " + Count)]
    public void A_script_that_writes_a_string_or_deletes_or_logs_ends_its_record(string script) =>
        Assert.Equal(2, Run(script, script.Replace("1, 1", "2, 1", StringComparison.Ordinal)).Records);

    [Fact]
    [Trait("Guarantee", "G38")]
    public void Scripts_whose_replies_one_record_could_not_keep_get_a_record_each() =>
        Assert.Equal(2, Run(Count, "redis.call('hincrby', KEYS[1], 'n', 1); return string.rep('x', 3000000)").Records);

    [Theory]
    [InlineData("other", 1, "hsetnx", "key", "f", "v")]
    [InlineData("key", 0, "hsetnx", "key", "f", "v")]
    [InlineData("other", 1, "eval", Count, "1", "key")]
    [InlineData("key", 0, "eval", Count, "1", "key")]
    [InlineData("other", 0, "eval", "redis.call('hset', KEYS[1], 'f', 'v'); return redis.call('dbsize')", "1", "key")]
    [Trait("Guarantee", "G3")]
    public void Under_local_a_run_waits_for_its_commit_only_if_it_reads_its_own_writes(string second, int early, params string[] command)
    {
        Run("redis.call('hset', 'other', 'old', 1); redis.call('hset', KEYS[1], 'old', 1)");
        Replies.Clear();
        var (batch, before) = (CommandBatch.Rent(), Store.LastLsn);
        TestClient.AddCall(batch, command);
        TestClient.AddCall(batch, [.. command.Select(word => word == "key" ? second : word)]);
        (batch.Owner, batch.Policy, batch.Progress.SubmittedAt) = (this, WritePolicy.Local, Now);
        Scheduler.Execute(batch);
        ConfirmLeadership(durable: before);
        Assert.Equal(early, Replies.Count);
        ConfirmLeadership(durable: Store.LastLsn);
        Assert.Single(Replies);
    }

    /// <summary>The first pull fetches a new stamp from the leader, and the second echoes it.</summary>
    private void ConfirmLeadership(Lsn durable)
    {
        Parts.Execution.Waiting.FlushedThrough(Store.LastLsn);
        EndTurn();
        for (int round = 0; round < 2; round++)
        {
            var pull = new Pull
            {
                Number = Node.Sent.Count + 1, Term = Core.Term, Incarnation = 1, After = Core.Last, AfterTerm = Core.Term,
                Applied = Core.Last, Durable = durable, DurableTerm = Core.Term, MaxBytes = 1 << 16, WaitMicros = 300_000,
                Echo = Node.LastSent<PullAnswerMessage>().Answer.SentAt,
            };
            Core.Receive(Second, pull, Now);
            EndTurn();
        }
    }

    private (string[] Replies, long Records) Run(params string[] scripts)
    {
        var (batch, before) = (CommandBatch.Rent(), Store.LastLsn);
        foreach (string script in scripts) TestClient.AddCall(batch, "eval", script, "1", "key");
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        Scheduler.Execute(batch);
        Commit();
        Assert.False(Scheduler.HasHeld);
        Assert.Single(Replies);
        return ([.. scripts.Select((_, index) => TestClient.Text(batch, index))], Store.LastLsn - before);
    }
}
