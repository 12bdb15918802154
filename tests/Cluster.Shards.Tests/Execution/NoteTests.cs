using Cluster.Commands.Notes;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Slots;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>A shard with a slot of elements.</summary>
public sealed class NoteTests : WorkerTestKit
{
    public NoteTests()
        : base(new ShardSettings()) => Append(SlotOperation.Create("feed", ReplicationSlotKind.Elements));

    [Fact]
    public void A_repair_of_an_expiry_time_after_a_swap_changes_no_key_of_the_other_database()
    {
        Run("sadd", "k", "a");
        Run("expire", "k", "1000");
        Run("swapdb", "0", "1");
        var (wrong, time) = (Store.Find("k"u8).ExpiresAt, Store.Stamp(Node.Services.Hybrid));
        Store.AppendClock(Core.Term, time, new ClockRecord { RepairThrough = Store.LastLsn, FoundAt = time - 60_000_000 });
        Commit();
        Parts.Term!.Repair.Continue(Now);
        Node.RunDiskWork();
        EndTurn();
        Parts.Term!.Repair.ScanDone(Posted.OfType<FutureExpiryScan>().Single(), Now);
        Commit();

        Assert.InRange(wrong - Store.Find("k"u8).ExpiresAt, 59_000_000, 61_000_000);
        Assert.Equal(":0", Run("exists", "k"));
    }

    [Fact]
    public void The_last_notes_stay_while_the_slot_exists_and_are_swept_after_it()
    {
        Run("sadd", "k", "a");
        Run("journal.append", "j", "0", "cart", "1", "1", "0", "event");
        Assert.Equal((true, true), Sweep(seconds: 60));

        Append(SlotOperation.Drop(Store.ReplicationSlots.Newest.Find("feed")!));
        Assert.Equal((false, false), Sweep(seconds: 120));
    }

    private (bool HasPage, bool HasSystemKey) Sweep(long seconds)
    {
        Parts.Term!.Pages.Advance(Now + seconds * 1_000_000);
        Commit();
        return (Store.Find(RecordNote.Page.Span).Found, Store.Find(RecordNote.SystemKey).Found);
    }

    private void Append(SlotOperation operation)
    {
        Store.AppendSlots(Core.Term, Store.Stamp(Node.Services.Hybrid), [operation]);
        Commit();
    }
}
