namespace Cluster.Shards.Clocks;

/// <summary>How this node's wall clock compares with the other nodes'.</summary>
internal enum ClockVerdict : byte
{
    /// <summary>It agrees with a majority, or too few nodes are reachable to tell.</summary>
    Trusted = 0,

    /// <summary>A majority is reachable, but no majority agrees.</summary>
    Doubtful = 1,

    /// <summary>A majority agrees on another time. The node transfers its leaderships.</summary>
    Wrong = 2,
}
