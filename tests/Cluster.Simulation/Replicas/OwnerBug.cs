namespace Cluster.Simulation.Replicas;

/// <summary>Planted errors of the part that the simulator plays itself: that of the core's owner.</summary>
public enum OwnerBug : byte
{
    None,

    /// <summary>A parked leader that goes on takes those it was parked with for heard at that moment, not when the heartbeat was sent that they have returned.</summary>
    ParkedEchoCountsFromNow,

    /// <summary>A node takes up whatever topology it hears of, also one that is older than its own.</summary>
    StaleEpochAccepted,

    /// <summary>What a node says that an unsafe recovery has given up counts as any other word.</summary>
    OldGenerationAccepted,

    /// <summary>The creation of a replication slot is answered when its record is appended.</summary>
    SlotAnsweredBeforeCommit,

    /// <summary>Only the leader keeps what replication slots need.</summary>
    SlotFloorNotReplicated,

    /// <summary>A new leader takes who has said nothing for one that has everything.</summary>
    LeaderForgetsSlotFloor,

    /// <summary>A repeated write is answered when its record is committed, whatever its policy.</summary>
    RepeatIgnoresPolicy,
}
