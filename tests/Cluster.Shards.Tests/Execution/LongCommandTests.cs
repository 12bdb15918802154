using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>C19. A SET is pending, a long HSET has arrived after it, and a SET of the same key waits behind that.</summary>
public sealed class LongCommandTests : PartTestKit
{
    private const int Fields = 5000;

    public LongCommandTests() : base(new ShardSettings { ActorStepsMax = 0 })
    {
        Lead();
        Scheduler.Execute(Batch(CommandKind.Set, "other"u8, "a"u8));
        var batch = CommandBatch.Rent();
        TestClient.AddCall(batch, ["hset", "h", .. Enumerable.Range(0, 2 * Fields).Select(number => $"{number}")]);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        Scheduler.Execute(batch);
        Scheduler.Execute(Batch(CommandKind.Set, "h"u8, "b"u8, CommandFlags.IfAbsent));
    }

    [Fact]
    public void It_starts_when_earlier_writes_are_committed_and_later_commands_see_its_result()
    {
        Node.RunDiskWork();
        EndTurn();
        Assert.Empty(Posted.OfType<LongCommand>());
        Commit();
        Finish();
        Assert.Equal(["OK", $":{Fields}", "nil"], Replies);
        Assert.False(Scheduler.HasUnanswered);
    }

    [Fact]
    [Trait("Guarantee", "G35")]
    public void It_is_stopped_without_effects_before_the_write_timeout()
    {
        Commit();
        Scheduler.Advance(Now + 4_100_000);
        Finish();
        Assert.StartsWith("ERR the command was stopped and changed nothing", Replies[1]);
        Assert.Equal("OK", Replies[2]);
        Assert.Equal(0, Store.PageCount);
    }

    [Fact]
    [Trait("Guarantee", "G35")]
    public void Its_result_is_dropped_if_the_leadership_has_ended()
    {
        Commit();
        Node.RunDiskWork();
        Follow(Second);
        Lead();
        var last = Store.LastLsn;
        Scheduler.LongCommandDone(Posted.OfType<LongCommand>().Single());
        Assert.Equal(last, Store.LastLsn);
        Assert.False(Scheduler.RunsAlone);
    }

    [Fact]
    public void It_runs_again_if_a_key_has_changed_meanwhile()
    {
        Commit();
        Node.RunDiskWork();
        Store.AppendPut(Core.Term, Store.Log.LastTimestamp, session: default, "h"u8, "string"u8);
        Finish();
        Assert.True(Scheduler.RunsAlone);
        Posted.Clear();
        Finish();
        Assert.StartsWith("WRONGTYPE", Replies[1]);
    }

    private void Finish()
    {
        Node.RunDiskWork();
        EndTurn();
        Scheduler.LongCommandDone(Posted.OfType<LongCommand>().Single());
        Commit();
        Commit(); // The leadership round of the reads.
    }
}
