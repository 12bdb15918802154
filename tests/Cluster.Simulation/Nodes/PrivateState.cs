using System.Reflection;
using System.Runtime.CompilerServices;
using Cluster.Shards.Clocks;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Resharding;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Simulation.Nodes;

/// <summary>Reaches private fields of the product, so the product needs no accessors or switches for the simulator.</summary>
internal static class PrivateState
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Null while the store is not open.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_store")]
    public static extern ref ShardStore? StoreOf(LocalShard shard);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_store")]
    public static extern ref ShardStore StoreOf(OfflineReplica replica);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_floor")]
    public static extern ref long FloorOf(ReplicationSlotHistory slots);

    /// <summary>The end of the back-off after a storage failure, in monotonic µs.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_nextAttemptAt")]
    public static extern ref long ReopensAt(ShardHost host);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_next")]
    public static extern ref long NextOf(DataMeter meter);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<watched>P")]
    public static extern ref WatchedKeys WatchesOf(Evictor evictor);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<Phase>k__BackingField")]
    public static extern ref MovePhase PhaseOf(MoveGate gate);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<Committed>k__BackingField")]
    public static extern ref MovePhase CommittedOf(MoveGate gate);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<Body>k__BackingField")]
    public static extern ref ReadOnlyMemory<byte> BodyOf(MoveRead read);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "Learn")]
    public static extern void LearnTime(NodeClocks clocks, long? timeOfDay, long own, long now);

    public static void ForgetConflict(ReadSet reads) => typeof(ReadSet).GetField("_hasConflict", Fields)!.SetValue(reads, false);

    public static bool IsLost(ShardHost host) =>
        $"{typeof(ShardHost).GetField("_phase", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(host)}" == "Lost";

    /// <summary>Returns the native blocks of a crashed log to their pool. Their finalizers would be much slower.</summary>
    public static void FreeBuffer(ShardLog log)
    {
        object buffer = typeof(ShardLog).GetField("_buffer", Fields)!.GetValue(log)!;
        buffer.GetType().GetMethod("Clear")!.Invoke(buffer, null);
    }

    /// <summary>Makes the store refuse every append, or with null ends that.</summary>
    public static void SetStall(ShardLog log, Exception? cause) =>
        typeof(LogWriter).GetField("_stall", Fields)!.SetValue(typeof(ShardLog).GetField("_writer", Fields)!.GetValue(log), cause);

    public static void ClearDictionaries(object owner)
    {
        foreach (var field in owner.GetType().GetFields(Fields))
            (field.GetValue(owner) as System.Collections.IDictionary)?.Clear();
    }

    /// <summary>The nearest object of that type among the parts of the host.</summary>
    public static T PartOf<T>(ShardHost host)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        for (var parts = new Queue<object>([host]); parts.TryDequeue(out object? part);)
        {
            if (part is T found)
                return found;
            foreach (var field in part.GetType().GetFields(Fields))
            {
                if (field.FieldType is { IsClass: true } type && type.Assembly == typeof(ShardHost).Assembly
                    && field.GetValue(part) is { } child && seen.Add(child))
                    parts.Enqueue(child);
            }
        }

        throw new MissingFieldException($"the shard host has no {typeof(T).Name}");
    }
}
