namespace Cluster.Storage.Slots;

/// <summary>
/// The retention and idle limits of a slot. They are stored in the slot so that every leader applies them. 0 selects the leader's
/// configured default.
/// </summary>
/// <param name="Records">Records from the restart LSN to the end of the log.</param>
/// <param name="Bytes">Segment bytes in the same range.</param>
/// <param name="IdleMicros">Time since the last use, while the slot retains log.</param>
internal readonly record struct ReplicationSlotLimits(long Records, long Bytes, long IdleMicros)
{
    internal bool AreValid => Records >= 0 && Bytes >= 0 && IdleMicros >= 0;
}
