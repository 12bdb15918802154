using Cluster.Shards.Tests.Support;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Slots;
using Cluster.Storage.Time;
using Xunit;
using static Cluster.Shards.Tests.Support.TestClient;

namespace Cluster.Shards.Tests.Execution;

/// <summary>A large string in a shard with a slot of edits, which does not need its value at each change.</summary>
public sealed class FedStringTests : PartTestKit
{
    private static readonly string Value = new Random(1).GetString("abcdefgh", 100_000);

    public FedStringTests()
    {
        Lead();
        Store.AppendSlots(Core.Term, Store.Stamp(Node.Services.Hybrid), [SlotOperation.Create("feed", ReplicationSlotKind.Edits)]);
        Run("set", "k", Value, "ex", "1000");
    }

    [Fact]
    public void A_change_of_a_part_logs_little()
    {
        long logged = Store.Log.AppendedBytes;
        Run("append", "k", "!");
        Run("expire", "k", "100");
        Assert.InRange(Store.Log.AppendedBytes - logged, 1, 4000);
    }

    [Fact]
    public void A_repair_of_its_expiry_time_logs_its_value()
    {
        Run("append", "k", "!");
        var (wrong, time) = (Store.Find("k"u8).ExpiresAt, Store.Stamp(Node.Services.Hybrid));
        Store.AppendClock(Core.Term, time, new ClockRecord { RepairThrough = Store.LastLsn, FoundAt = time - 60_000_000 });
        Commit();
        var before = Store.LastLsn;
        Parts.Term!.Repair.Continue(Now);
        Node.RunDiskWork();
        EndTurn();
        Parts.Term!.Repair.ScanDone(Posted.OfType<FutureExpiryScan>().Single(), Now);
        Commit();

        Assert.InRange(wrong - Store.Find("k"u8).ExpiresAt, 59_000_000, 61_000_000);
        using var records = Store.ReadCommitted(before);
        Assert.True(records.MoveNext() && records.Current.Payload.EndsWith(Bytes(Value + "!")));
    }

    private void Run(params string[] command)
    {
        var batch = CommandBatch.Rent();
        AddCall(batch, command);
        (batch.Owner, batch.Progress.SubmittedAt) = (this, Now);
        Scheduler.Execute(batch);
        Commit();
    }
}
