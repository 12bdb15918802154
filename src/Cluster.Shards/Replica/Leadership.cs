namespace Cluster.Shards.Replica;

/// <summary>Whether this replica leads, according to the effects executed so far. Within a turn the core may be ahead of it.</summary>
internal sealed class Leadership(ReplicaCore core)
{
    public bool IsLeading { get; private set; }

    /// <summary>The term in which this replica leads or last led.</summary>
    public Term Term { get; private set; }

    /// <summary>When that leadership began, in monotonic µs.</summary>
    public long Since { get; private set; }

    /// <summary>The storage has failed or the log has diverged. The replica must not serve anything.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>The node stops, and waits only one write timeout for replies.</summary>
    public bool IsNodeLeaving { get; set; }

    public bool IsActive => IsLeading && !IsFenced;

    /// <summary>New commands may be evaluated.</summary>
    public bool CanAppend => IsActive && core.CanAppend;

    /// <summary>Batches that were already accepted may continue, even during a leadership transfer.</summary>
    public bool CanFinishAccepted => IsActive && core.CanFinishAccepted;

    public static string Describe(LeadershipLoss loss) => loss switch
    {
        LeadershipLoss.Transferred => "leadership was transferred",
        LeadershipLoss.Removed => "this replica is no longer a voter",
        LeadershipLoss.HigherTerm => "another election has taken place",
        LeadershipLoss.QuorumLost => "no majority of the replicas has answered for an election timeout",
        LeadershipLoss.OwnDiskBehind => "its disk is too far behind those of the other replicas",
        LeadershipLoss.StorageFailed => "its storage has failed",
        LeadershipLoss.Resigned => "it resigned",
        _ => "it is stopping",
    };

    public void Begin(Term term, long now) => (IsLeading, Term, Since) = (true, term, now);

    public void End() => IsLeading = false;

    public void Fence() => IsFenced = true;
}
