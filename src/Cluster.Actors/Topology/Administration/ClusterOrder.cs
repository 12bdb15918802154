using System.Buffers.Binary;
using Cluster.Actors.Shards;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Topology;

/// <summary>What an operator asks of the cluster. On the wire: append only.</summary>
public enum ClusterVerb : byte
{
    None = 0,

    /// <summary>The node is to be empty: leaders first, then replicas.</summary>
    Drain = 1,

    /// <summary>It serves again.</summary>
    EndDrain = 2,

    /// <summary>A node that is away: its replicas are made anew without waiting for `cluster.replace-after`.</summary>
    Replace = 3,

    /// <summary>An empty node leaves for good.</summary>
    Forget = 4,

    /// <summary>The shard is to have a replica on the node, and to stay as it is placed then.</summary>
    AddVoter = 5,

    /// <summary>The shard is to have none there, and to stay so.</summary>
    RemoveVoter = 6,

    /// <summary>Shards that were placed by hand are placed by the planner again.</summary>
    Rebalance = 7,

    /// <summary>The number of replicas wished for, in place of the node's shard number.</summary>
    Replicas = 8,

    /// <summary>The cluster is to use the highest feature level that all of its nodes can run at.</summary>
    RaiseLevel = 9,
}

/// <summary>
/// An order on its way to the leader of the meta shard, from the node at which it was given. What is so already is done, so it may be repeated. Answered with <see cref="ClusterOrderDone"/>.
/// </summary>
/// <param name="Number">Of the asking node.</param>
/// <param name="Argument">A shard, or the number that the verb takes.</param>
public sealed record ClusterOrder(long Number, ClusterVerb Verb, Guid Node, int Argument) : IControlMessage
{
    private const int ValueBytes = 5;

    /// <summary>As a command that <see cref="ShardRouter"/> takes for <see cref="ShardId.Meta"/>.</summary>
    public static int AddTo(CommandBatch batch, ClusterVerb verb, Guid node, int argument)
    {
        Span<byte> id = stackalloc byte[16];
        Span<byte> value = stackalloc byte[ValueBytes];
        node.TryWriteBytes(id);
        value[0] = (byte)verb;
        BinaryPrimitives.WriteInt32LittleEndian(value[1..], argument);
        return batch.Add(CommandKind.Order, id, value);
    }

    internal static ClusterOrder Of(CommandBatch batch, long number)
    {
        var value = batch.Value(0);
        return new ClusterOrder(number, (ClusterVerb)value[0], new Guid(batch.Key(0)), BinaryPrimitives.ReadInt32LittleEndian(value[1..]));
    }
}

/// <summary>The topology says what was ordered, committed; or, with <paramref name="Error"/>, nothing was changed. The text begins with a code of the client protocol.</summary>
public sealed record ClusterOrderDone(long Number, string Error) : IControlMessage;
