using Cluster.Commands.Journals;
using Cluster.Commands.Table;
using Cluster.Platform.Memory;
using Cluster.Shards.Status;
using Cluster.Shards.Wire;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Admission;

/// <summary>
/// Refuses a client's write before it is appended, if a replica has no memory for it. Values are on disk, so lasting memory goes
/// mostly to keys, pages and expiry times. Owned by the shard's actor.
/// </summary>
internal sealed class MemoryGate(ShardStore store, ShardCell? cell = null)
{
    private const int AlwaysKeptReplyBytes = 4 << 20;

    private readonly MemoryBudget _budget = store.Memory;

    public string? RefusalOfPut(ReadOnlySpan<byte> key, int valueBytes, long expiresAt) =>
        RefusalOf(key, [new KeyOperation(KeyOperationKind.Put, 0, key.Length, 0, valueBytes) { ExpiresAt = expiresAt }], valueBytes);

    /// <summary>The client's error, or null.</summary>
    /// <param name="bytesMax">At least the size of the operations' values.</param>
    /// <param name="traits">Those of the command, if the operations stem from only one.</param>
    public string? RefusalOf(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, int bytesMax, CommandTraits traits = default)
    {
        if ((traits & CommandTraits.Removes) != 0) return null;
        var others = cell?.OtherReplicas;
        if (bytesMax > MemoryLease.SmallBytes)
        {
            long bytes = 0, most = Math.Min(_budget.Plan.CommandBytesMax, others?.RecordBytesMax ?? long.MaxValue);
            foreach (ref readonly var operation in operations) bytes += operation.KeyLength + operation.ValueLength;
            if (bytes > most) return Error($"the memory of the shard's replicas allows writes of up to {most >> 20} MiB");
        }

        long ownRoom = _budget.KeyRoom, othersRoom = others is null ? long.MaxValue : others.KeyBytesMax - _budget.KeyBytes;
        if (ownRoom > 0 && othersRoom > 0) return null;
        bool hasGrace = ownRoom > -ReplicaMemory.GraceOf(_budget.Plan.CommandBytesMax)
            && (others is null || othersRoom > -others.GraceBytes);
        return (hasGrace && (traits & CommandTraits.Moves) != 0) || !Grows(source, operations, hasGrace)
            ? null
            : PeerErrors.NoMemoryForKeys(ownRoom <= 0 ? "the shard's leader" : others!.Node);
    }

    /// <summary>Whether a write's reply may go into its record (C20). It is copied three times on the way.</summary>
    public bool HasRoomForReply(int bytes) => bytes <= AlwaysKeptReplyBytes
        || (bytes <= Math.Min(_budget.Plan.CommandBytesMax, cell?.OtherReplicas?.RecordBytesMax ?? bytes) && _budget.HasRoom(3L * bytes));

    private bool Grows(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, bool hasGrace)
    {
        int keys = 0, expiries = 0;
        long bytes = 0;
        foreach (ref readonly var operation in operations)
        {
            var key = source.Slice(operation.KeyOffset, operation.KeyLength);
            if (PageKey.IsMarker(key) || (hasGrace && SystemKeys.Contains(key) && !JournalKeys.HoldsData(key))) continue;
            var before = store.Find(key);
            keys += (operation.Kind == KeyOperationKind.Put ? 1 : 0) - (before.Found ? 1 : 0);
            // A string and its base count as one, so that it can still get an expiry time.
            if (hasGrace) keys -= (operation.Tag == StringHead.Tag ? 1 : 0) - (before.Tag == StringHead.Tag ? 1 : 0);
            expiries += (operation.ExpiresAt != 0 ? 1 : 0) - (before.ExpiresAt != 0 ? 1 : 0);
            bytes += operation.ValueLength - (before.Found ? before.ValueLength(key.Length) : 0);
        }

        return keys > 0 || ((expiries > 0 || bytes > 0) && !hasGrace);
    }

    private static string Error(string cause) => $"OOM command not allowed: {cause} (cluster.memory-limit)";
}
