using Cluster.Shards.Tests.Support;
using Cluster.Storage.Sessions;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Admission;

public sealed class ThrottledWriteTests() : PartTestKit(new ShardSettings { BacklogBytesMin = 100 })
{
    [Fact]
    public void A_write_that_a_slow_quorum_has_held_is_rejected_before_too_little_time_is_left_for_its_commit()
    {
        Lead();
        Scheduler.Execute(Batch(CommandKind.Set, "uncommitted"u8, new byte[8000]));
        Scheduler.Execute(Batch(CommandKind.Set, "held"u8, "value"u8));
        Scheduler.Advance(Now + 2_400_000);
        Assert.DoesNotContain(Replies, TestClient.IsRefusal);
        Scheduler.Advance(Now + 2_600_000);
        Assert.Single(Replies, TestClient.IsRefusal);
        Assert.False(Store.Find("held"u8).Found);
    }

    [Fact]
    public void Small_commands_that_write_much_wait_for_commits_within_their_batch()
    {
        var batch = BeginAppends();
        Assert.InRange(Store.PendingBytes, 2000, 4000);
        for (int round = 0; round < batch.Count; round++)
        {
            Commit();
            Scheduler.ResumeHeld();
        }

        Assert.Equal(2020, batch.ReplyTo(19).Integer);
    }

    [Fact]
    public void The_rest_of_a_pipeline_that_advances_goes_back_to_its_connection_instead_of_timing_out()
    {
        var batch = BeginAppends();
        Scheduler.Advance(Now + 2_600_000);
        Commit();
        Assert.Equal(2001, batch.ReplyTo(0).Integer);
        Assert.True(batch.Replies.IsDeferred(1));
    }

    [Fact]
    public void A_held_write_wakes_the_shard_when_a_commit_makes_room()
    {
        BeginAppends();
        EndTurn();
        Posted.Clear();
        Commit();
        Assert.Contains(Wake.Instance, Posted);
    }

    [Fact]
    public void A_throttled_retry_gets_the_replies_of_what_was_applied_and_the_rest_goes_back_to_its_connection()
    {
        Lead();
        var session = SessionId.Create(Node.Services.Hybrid.Now, 7);
        Scheduler.Execute(Append(sequence: 1, isRetry: false));
        Scheduler.Execute(Batch(CommandKind.Set, "uncommitted"u8, new byte[8000]));
        var last = Store.LastLsn;
        CommandBatch[] retries = [.. Enumerable.Range(1, 3).Select(sequence => Append(sequence, isRetry: true))];
        foreach (var retry in retries) Scheduler.Execute(retry);

        Scheduler.Advance(Now);
        Assert.Empty(Replies);
        Commit();

        Assert.Equal(1, retries[0].ReplyTo(0).Integer);
        Assert.Equal([false, true, true], retries.Select(retry => retry.Replies.HasDeferred));
        Assert.Equal(last, Store.LastLsn);

        CommandBatch Append(int sequence, bool isRetry)
        {
            var batch = Batch(CommandKind.Append, "key"u8, "x"u8);
            (batch.Stamp, batch.Attempt.MayBeAppended) = (new SessionStamp(session, sequence), isRetry);
            batch.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);
            return batch;
        }
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public void A_read_between_throttled_retries_that_were_applied_is_answered()
    {
        Lead();
        var session = SessionId.Create(Node.Services.Hybrid.Now, 7);
        Scheduler.Execute(Append(sequence: 1, isRetry: false));
        Commit();
        Scheduler.Execute(Append(sequence: 2, isRetry: false));
        Scheduler.Execute(Batch(CommandKind.Set, "uncommitted"u8, new byte[8000]));
        CommandBatch[] retries =
            [Append(1, isRetry: true), Batch(CommandKind.Get, "other"u8), Append(2, isRetry: true), Append(3, isRetry: true)];
        foreach (var retry in retries)
        {
            retry.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);
            Scheduler.Execute(retry);
        }

        Scheduler.Advance(Now);

        Assert.Equal(["1", "nil", "2", "deferred"], retries.Select(static retry => TestClient.Text(retry, 0)));

        CommandBatch Append(int sequence, bool isRetry)
        {
            var batch = Batch(CommandKind.Append, "key"u8, "x"u8);
            (batch.Stamp, batch.Attempt.MayBeAppended) = (new SessionStamp(session, sequence), isRetry);
            return batch;
        }
    }

    [Fact]
    public void Forwarded_writes_that_a_link_cannot_take_are_rejected_definitely()
    {
        var sender = new ForwardSender(0, Self, Node, Node.Services.Settings, firstStream: 1, Node.Services.Time);
        sender.LeaderIs(Second, term: 1, Now);
        for (int i = 0; i < 5; i++) sender.Enqueue(Batch(CommandKind.Set, "key"u8, new byte[300_000]));
        Assert.Single(Node.Sent);
        sender.Tick(Now + 5_000_000);
        Assert.Equal(4, Replies.Count(TestClient.IsRefusal));
    }

    private CommandBatch BeginAppends()
    {
        Lead();
        Scheduler.Execute(Batch(CommandKind.Set, "key"u8, new byte[2000]));
        Commit();
        Node.Advance(seconds: 1);
        EndTurn();
        var batch = Batch(CommandKind.Append, "key"u8, "x"u8);
        while (batch.Count < 20) batch.Add(CommandKind.Append, "key"u8, "x"u8);
        batch.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);
        Scheduler.Execute(batch);
        return batch;
    }
}
