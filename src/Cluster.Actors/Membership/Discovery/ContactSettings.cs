using Cluster.Actors.Topology;

namespace Cluster.Actors.Membership;

/// <summary>Who this node is and whom it asks first.</summary>
public sealed record ContactSettings
{
    public required NodeEntry Self { get; init; }

    /// <summary>Where the node's data lies, for messages to people.</summary>
    public required string DataFolder { get; init; }

    /// <summary>Random per process start.</summary>
    public required long ProcessId { get; init; }

    /// <summary>µs since 1970.</summary>
    public required long StartedAt { get; init; }

    /// <summary>The users' akka.cluster.seed-nodes: full Akka addresses. May name this node.</summary>
    public required IReadOnlyList<string> Seeds { get; init; }

    /// <summary>Nodes that form a new cluster together; 0 = join an existing one only.</summary>
    public required int Expect { get; init; }

    /// <summary>Shards and replicas of a cluster that is born now.</summary>
    public required int Shards { get; init; }

    public required int Replicas { get; init; }

    /// <summary>At which this process can run.</summary>
    public FeatureRange Levels { get; init; } = FeatureRange.OfThisBuild;

    /// <summary>
    /// How long a silent seed node delays a new cluster: it may be in one already.
    /// A sole founder that names only other nodes most likely means to join them, and a second cluster cannot be undone.
    /// </summary>
    public TimeSpan SeedWait => TimeSpan.FromSeconds(Expect == 1 && !Seeds.Contains(Self.Remote) ? 60 : 10);

    /// <summary>How long a start waits for a word of a living node with the same identity, if there is anybody to ask.</summary>
    public TimeSpan IdentityWait { get; init; } = TimeSpan.FromMilliseconds(700);
}
