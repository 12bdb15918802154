using System.Collections.Immutable;
using Cluster.Shards.Wire;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>What a node has of a shard. Values travel between nodes: append only.</summary>
internal enum Holding : byte
{
    Nothing,

    /// <summary>A folder that is missing or damaged. An operator may still bring it back.</summary>
    LostFolder,

    /// <summary>A durable log that no leader feeds.</summary>
    Log,

    /// <summary>A replica that leads, hears a leader, or still writes.</summary>
    Active,

    /// <summary>A lost folder of a shard that is placed on that node alone. It may have committed records without the others.</summary>
    LostOnlyFolder,
}

/// <summary>A node's part in a <see cref="RollCall"/>.</summary>
internal readonly record struct Standing(
    Holding Holding, Term Term = default, long Incarnation = 0, Term LastTerm = default, Lsn Last = default, bool AcceptsLoss = false)
{
    public bool IsLost => Holding is Holding.LostFolder or Holding.LostOnlyFolder;

    public bool IsInDoubt => IsLost || (Holding == Holding.Log && Incarnation < 0);

    public bool CountsAs(Member voter) => Holding == Holding.Log && Incarnation == voter.Incarnation;
}

/// <summary>Values travel between nodes: append only.</summary>
internal enum RollCallKind : byte
{
    Call,
    Answer,

    /// <summary>The caller can continue the shard, once the receiver has given up its lost folder.</summary>
    GiveUp,
}

/// <param name="Electorate">The voters that the sender would ask for votes. Empty if it may not be a candidate.</param>
/// <param name="Nodes">The nodes of the sender's topology.</param>
internal sealed record RollCallMessage(
    RollCallKind Kind, long Round, Standing Standing, ImmutableArray<Member> Electorate, ImmutableArray<Guid> Nodes) : IShardMessage
{
    public static RollCallMessage Read(ref WireReader from)
    {
        var (kind, round) = ((RollCallKind)from.U8(), from.I64());
        var standing = new Standing((Holding)from.U8(), new(from.I64()), from.I64(), new(from.I64()), new(from.I64()), from.Bool());
        if (kind > RollCallKind.GiveUp || standing.Holding > Holding.LostOnlyFolder)
            throw new WireFormatException($"unknown roll call {kind} or holding {standing.Holding}");
        var electorate = new Member[from.Count(24)];
        for (int i = 0; i < electorate.Length; i++) electorate[i] = new Member(from.Guid(), from.I64());
        return new RollCallMessage(kind, round, standing, [.. electorate], from.Guids());
    }

    public void Write(WireWriter to)
    {
        to.U8((byte)Kind);
        to.I64(Round);
        to.U8((byte)Standing.Holding);
        to.I64(Standing.Term.Value);
        to.I64(Standing.Incarnation);
        to.I64(Standing.LastTerm.Value);
        to.I64(Standing.Last.Value);
        to.Bool(Standing.AcceptsLoss);
        to.I32(Electorate.Length);
        foreach (var voter in Electorate)
        {
            to.Guid(voter.Node);
            to.I64(voter.Incarnation);
        }

        to.Guids(Nodes);
    }
}
