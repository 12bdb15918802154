namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>This node's identity and discovery settings.</summary>
internal sealed record DiscoverySettings
{
    public required NodeEntry Self { get; init; }

    /// <summary>Used only in messages.</summary>
    public required string DataFolder { get; init; }

    /// <summary>Random per process start.</summary>
    public required long ProcessId { get; init; }

    /// <summary>µs since 1970.</summary>
    public required long StartedAt { get; init; }

    /// <summary>The users' akka.cluster.seed-nodes: full Akka addresses. May name this node.</summary>
    public required IReadOnlyList<string> Seeds { get; init; }

    /// <summary>Nodes that form a new cluster together; 0 = join an existing one only.</summary>
    public required int Expect { get; init; }

    /// <summary>The shard count of a newly bootstrapped cluster.</summary>
    public required int Shards { get; init; }

    public required int Replicas { get; init; }

    /// <inheritdoc cref="Announce.ReadDatabases"/>
    internal int? ReadDatabases { get; init; }

    /// <inheritdoc cref="BootstrapCore.Founding"/>
    internal SharedConfig? Founding { get; init; }

    /// <inheritdoc cref="BootstrapCore.DifferencesTo"/>
    internal Func<SharedConfig?, IEnumerable<string>> DifferencesTo { get; init; } = _ => [];

    /// <summary>The feature levels that this process supports.</summary>
    public FeatureRange Levels { get; init; } = FeatureRange.OfThisBuild;

    /// <summary>
    /// How long an unreachable seed node delays a bootstrap, since it may already be in a cluster. A sole founder that lists only other
    /// nodes probably means to join them, and a second cluster cannot be undone.
    /// </summary>
    public TimeSpan SeedWait => TimeSpan.FromSeconds(Expect == 1 && !Seeds.Contains(Self.Remote) ? 60 : 10);

    /// <summary>How long startup waits for peers to reveal a running node with the same identity.</summary>
    public TimeSpan IdentityWait { get; init; } = TimeSpan.FromMilliseconds(700);

    /// <summary>How long it takes a running cluster to dial this node's address. Zero if no cluster can know it.</summary>
    internal TimeSpan DialWait { get; init; }

    /// <summary>
    /// How long a node that would found a cluster without asking anybody listens first (M3). It may have lost its disk, and its cluster
    /// then keeps dialling it. Whoever has connected gets time to say who it is.
    /// </summary>
    internal TimeSpan ListenWait(bool wasDialled, bool hasContact) =>
        Expect != 1 || DialWait == TimeSpan.Zero || Seeds.Any(seed => seed != Self.Remote) ? TimeSpan.Zero
        : DialWait + TimeSpan.FromSeconds(!wasDialled ? 0 : hasContact ? 1 : 10);
}
