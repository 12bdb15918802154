using System.Buffers.Binary;
using Cluster.Actors.Wire;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>An administrative operation. The values are on the wire: append only.</summary>
internal enum AdminOperation : byte
{
    None = 0,

    /// <summary>Moves leaders, then replicas, off the node.</summary>
    Drain = 1,

    /// <summary>Cancels a drain.</summary>
    EndDrain = 2,

    /// <summary>Re-creates an unreachable node's replicas without waiting for `cluster.replace-after`.</summary>
    Replace = 3,

    /// <summary>Permanently removes an empty node.</summary>
    Forget = 4,

    /// <summary>Adds a replica on the node and pins the shard's placement.</summary>
    AddVoter = 5,

    /// <summary>Removes the node's replica and pins the shard's placement.</summary>
    RemoveVoter = 6,

    /// <summary>Unpins all shards.</summary>
    Rebalance = 7,

    /// <summary>Sets the desired replica count to the argument.</summary>
    Replicas = 8,

    /// <summary>Raises the feature level to the highest that all nodes support.</summary>
    RaiseLevel = 9,

    /// <summary>Sets the default limits of replication slots.</summary>
    SlotLimits = 10,

    /// <summary>Changes the users and settings. The node is the sender.</summary>
    SharedConfig = 11,

    /// <summary>The children of the move with that number are open.</summary>
    MoveFinished = 12,

    /// <summary>The parents of the move with that number serve again.</summary>
    MoveCancelled = 13,

    /// <summary>Begins the move with that number, or joins it.</summary>
    BeginMove = 14,

    /// <summary>Describes what <see cref="BeginMove"/> would do. The asked node answers it.</summary>
    PreviewMove = 15,

    /// <summary>Asks the driver of the move with that number to cancel it. A driver that asks names its node and a reason.</summary>
    CancelMove = 16,

    /// <summary>Removes the replicas of a retired shard.</summary>
    DropShard = 17,

    /// <summary>Orders a snapshot of every shard for the archive.</summary>
    Snapshot = 18,

    /// <summary>Makes the node a reader of the databases whose bits the argument has, or a voter if that is 0.</summary>
    Role = 19,

    /// <summary>Makes all nodes present themselves as a single server if the argument is 1, and as a cluster if it is 0.</summary>
    Identity = 30,
}

/// <summary>An idempotent administrative request to the meta shard's leader. The reply is <see cref="AdminReply"/>.</summary>
/// <param name="Number">The sender's request id.</param>
/// <param name="Argument">The number of a shard or move, or the verb's count.</param>
/// <param name="Reason">Why a move was cancelled.</param>
internal sealed record AdminRequest(
    long Number, AdminOperation Verb, Guid Node, int Argument, SetSlotLimits? Limits = null, SharedConfig? Change = null,
    MoveWish? Wish = null, string Reason = "") : IControlMessage
{
    private const int ValueBytes = 5;

    /// <summary>Encodes the request as a command that <see cref="ShardRouter"/> accepts for <see cref="ShardId.Meta"/>.</summary>
    public static int AddTo(CommandBatch batch, AdminOperation verb, Guid node, int argument)
    {
        Span<byte> id = stackalloc byte[16];
        Span<byte> value = stackalloc byte[ValueBytes];
        node.TryWriteBytes(id);
        value[0] = (byte)verb;
        BinaryPrimitives.WriteInt32LittleEndian(value[1..], argument);
        return batch.Add(CommandKind.Order, id, value);
    }

    internal static void AddTo(CommandBatch batch, SetSlotLimits limits) =>
        AddTo(batch, AdminOperation.SlotLimits, Guid.Empty, 0, limits.WriteTo);

    internal static void AddTo(CommandBatch batch, Guid sender, SharedConfig change) =>
        AddTo(batch, AdminOperation.SharedConfig, sender, 0, value => value.Text(change.Json));

    /// <param name="writeRest">Writes what <see cref="Of"/> reads for that verb.</param>
    internal static int AddTo(CommandBatch batch, AdminOperation verb, Guid node, int argument, Action<WireWriter> writeRest)
    {
        using var value = new WireWriter();
        value.U8((byte)verb);
        value.I32(argument);
        writeRest(value);
        return batch.Add(CommandKind.Order, node.ToByteArray(), value.ToArray());
    }

    internal static AdminRequest Of(CommandBatch batch, long number)
    {
        var value = batch.Value(0);
        var rest = new WireReader(value[ValueBytes..].ToArray());
        var (verb, node) = ((AdminOperation)value[0], new Guid(batch.Key(0)));
        return new AdminRequest(
            number, verb, node, BinaryPrimitives.ReadInt32LittleEndian(value[1..]),
            verb == AdminOperation.SlotLimits ? SetSlotLimits.Read(ref rest) : null,
            verb == AdminOperation.SharedConfig ? new SharedConfig(rest.Text()) : null,
            verb is AdminOperation.BeginMove or AdminOperation.PreviewMove ? MoveWish.Read(ref rest) : null,
            verb == AdminOperation.MoveCancelled || (verb == AdminOperation.CancelMove && node != Guid.Empty) ? rest.Text() : "");
    }
}

/// <summary>The change is committed, or nothing changed and <paramref name="Error"/> is a RESP error text.</summary>
internal sealed record AdminReply(long Number, string Error) : IControlMessage;
