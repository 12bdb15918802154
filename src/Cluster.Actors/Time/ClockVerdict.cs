namespace Cluster.Actors.Time;

/// <summary>What the other nodes' wall clocks say of this node's.</summary>
public enum ClockVerdict : byte
{
    /// <summary>It agrees with a majority, or too few nodes are heard to say otherwise.</summary>
    Trusted = 0,

    /// <summary>A majority of the nodes is heard, but no majority agrees.</summary>
    Doubtful = 1,

    /// <summary>A majority agrees on another time. The node hands over what it leads.</summary>
    Wrong = 2,
}
