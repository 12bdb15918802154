using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Errors;

namespace Cluster.Shards.Retention;

/// <summary>The replies to slot requests when the shard has no running local replica.</summary>
internal static class SlotRefusals
{
    public static void Answer(object request, IShardMailbox asker, int shard, ShardCell cell)
    {
        object answer = request switch
        {
            ReadRecords read => new CommittedRecords(shard, ReadVerdict.Unavailable, read.After, read.Tag),
            ListSlots list => new SlotList(shard, Leads: false, cell.Slots.Slots, list.Tag),
            SlotRequest other => new SlotAnswer(shard, SlotVerdict.NotLeader, null, cell.Leadership.Leader, other.Tag),
            _ => throw new InvariantViolatedException($"{request.GetType().Name} is not a slot request"),
        };
        asker.Post(answer);
    }
}
