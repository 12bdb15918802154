namespace Cluster.Shards.Topology;

/// <summary>Timeouts and limits for membership changes.</summary>
internal sealed record MembershipSettings
{
    /// <summary>A member that was unreachable for this long is downed by the leader of the meta shard.</summary>
    public TimeSpan DownAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The replicas of a node unreachable for this long are re-created elsewhere. Zero means only on request.</summary>
    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The parents of a finished move run for at least this long.</summary>
    internal TimeSpan KeepRetired { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The maximum number of concurrent replica moves to or from one node.</summary>
    public int MovesPerNode { get; init; } = 8;

    /// <summary>An administrative request fails if no leader has accepted it by then.</summary>
    public TimeSpan AdminTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The heartbeat interval of peer links: a third of the election timeout.</summary>
    public TimeSpan LinkHeartbeat { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>This node's `cluster.identity`.</summary>
    internal bool IsStandalone { get; init; }

    /// <summary>False if `cluster.balance-leaders-after` leaves the leaders where elections and operators have put them.</summary>
    internal bool GathersLeaders { get; init; } = true;

    /// <summary>Clients see one Redis.</summary>
    internal bool IsStandaloneIn(TopologyContent content) => content.IsStandalone ?? IsStandalone;
}
