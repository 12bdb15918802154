using Cluster.Commands.Requests;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;
using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Admission;

/// <summary>Decides whether `maxmemory` refuses a command. Owned by the shard's actor.</summary>
internal sealed class DataGate(ShardStore store, int shard, ShardShares shares)
{
    private DataLimit _limit = DataLimit.None;

    /// <summary>What the other shards leave of the bound.</summary>
    private long _room;

    /// <summary>What the policy cannot evict exceeds the bound, once the pending records commit.</summary>
    public bool IsFull
    {
        get
        {
            if (_limit.Bytes == 0) return false;
            var (kept, added) = store.Meter.Measure();
            var size = ShardSize.Of(store, kept + added);
            return size.Bytes - _limit.Policy.EvictableBytesOf(size) > _room;
        }
    }

    public bool MayEvict => shares.Limit.Policy.Evicts;

    /// <summary>Writes of system keys are outside the bound. A script is judged while it runs.</summary>
    public static bool AddsData(CommandBatch batch, int index) => batch[index].Kind switch
    {
        CommandKind.Call => DataCommands.Find(batch.Arguments.CallArguments(index)[0]) is { AddsData: true },
        CommandKind.SetMany => batch.Arguments.Pairs(index) is var pairs && pairs.Next() && !SystemKeys.Contains(pairs.Key),
        var kind => MemoryRules.AddsData((KeyAction)kind) && !SystemKeys.Contains(batch.Key(index)),
    };

    public void Begin(CommandBatch batch)
    {
        _limit = shares.Limit is { Bytes: > 0 } limit && batch.HasWrite ? limit : DataLimit.None;
        if (_limit.Bytes > 0) _room = _limit.Bytes - shares.PinnedBytes(_limit.Policy, without: shard);
    }
}
