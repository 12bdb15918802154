using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology.Moves;

/// <summary>What an operator wants of a move. The values are on the wire: append only.</summary>
internal enum MoveGoal : byte
{
    /// <summary>Whatever the move under way does. Only its rate or force changes.</summary>
    Current = 0,

    /// <summary>That many equal ranges of hash slots.</summary>
    Count = 1,

    /// <summary>Two shards in the place of that one.</summary>
    Split = 2,

    /// <summary>That database gets a shard of its own.</summary>
    Separate = 3,

    /// <summary>That database is whole in the first shard, also if it had a shard of its own.</summary>
    Join = 4,

    /// <summary>That database is in one shard.</summary>
    Whole = 5,

    /// <summary>That database is spread over all ranges.</summary>
    Spread = 6,

    /// <summary>One shard has all databases.</summary>
    Single = 7,
}

/// <param name="Subject">The count, shard or database of the goal.</param>
/// <param name="BytesPerSecond">0: no limit. Negative: the default, or what the move under way has.</param>
internal sealed record MoveWish(MoveGoal Goal, int Subject = 0, bool IsForced = false, long BytesPerSecond = -1)
{
    internal static MoveWish Read(ref WireReader from) => new((MoveGoal)from.U8(), from.I32(), from.Bool(), from.I64());

    internal void Write(WireWriter to)
    {
        to.U8((byte)Goal);
        to.I32(Subject);
        to.Bool(IsForced);
        to.I64(BytesPerSecond);
    }
}
