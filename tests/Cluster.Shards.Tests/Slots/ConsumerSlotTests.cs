using Cluster.Server.Tests.Support;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Slots;

/// <summary>Records without notes are what a leader that runs 0.6.0 writes for such a slot.</summary>
public sealed class ConsumerSlotTests() : WorkerTestKit(new ShardSettings())
{
    [Fact]
    public void Strings_and_deletions_need_no_notes()
    {
        Run("sadd", "set", "member");
        var start = Store.LastLsn;

        Run("set", "text", "1");
        Run("del", "set");

        Assert.Equal(["set 0:text 1", "del 0:set"], FedChanges.Of(Store, start));
    }

    [Fact]
    public void A_write_of_a_collection_without_a_note_gives_a_copy_and_no_part_of_itself()
    {
        Run("set", "before", "1");
        Run("eval", "redis.call('set', KEYS[1], 1) return redis.call('sadd', KEYS[2], 'member')", "2", "text", "set");
        Run("set", "after", "1");

        Assert.Equal(["set 0:before 1", FedChanges.Copy], FedChanges.Of(Store));
    }

    [Fact]
    public void While_the_slot_exists_collections_are_noted_and_need_no_copy()
    {
        var creation = SlotOperation.Create("feed", ReplicationSlotKind.Consumer);
        Lsn created = Store.AppendSlots(Core.Term, Store.Stamp(Node.Services.Hybrid), [creation]);
        Commit();

        Run("sadd", "set", "member");

        Assert.Equal(["sadd 0:set member"], FedChanges.Of(Store, created));
    }
}
