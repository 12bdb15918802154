namespace Cluster.Replication;

/// <summary>What a replica is at the moment. Only <see cref="Leader"/> may append; a learner never campaigns.</summary>
internal enum ReplicaRole : byte
{
    Follower = 0,

    /// <summary>Collects pre-votes. Its term has not increased.</summary>
    PreCandidate = 1,

    /// <summary>Has voted for itself in its term.</summary>
    Candidate = 2,

    Leader = 3,

    /// <summary>Not among the voters of the newest configuration it knows.</summary>
    Learner = 4,
}
