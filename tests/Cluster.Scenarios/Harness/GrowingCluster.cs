namespace Cluster.Scenarios.Harness;

/// <summary>A cluster that starts with one node. The others join when they are started.</summary>
internal sealed class GrowingCluster : NodeGroup
{
    private readonly Folder _folder = new();
    private readonly string[] _common;

    /// <param name="nodes">The maximum number of nodes.</param>
    /// <param name="definitions">Additional settings for all nodes.</param>
    public GrowingCluster(int nodes, params string[] definitions)
    {
        int first = Ports.Take();
        _common =
        [
            $"cluster.election-timeout={(Scale.Long ? 750 : 1000)}ms", $"cluster.write-timeout={ThreeNodes.WriteTimeout.TotalSeconds}s",
            $"cluster.down-after={Scale.DownAfter.TotalSeconds}s",
            .. definitions,
        ];
        SeedNodes = $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:{first}\"]";
        All = [new Member("node-1", FolderOf("node-1"), first, _common),
            .. Enumerable.Range(2, nodes - 1).Select(i => Joining($"node-{i}"))];
    }

    /// <summary>As a -D definition.</summary>
    public string SeedNodes { get; }

    /// <summary>Creates a joining node with its own ports and folder.</summary>
    public Member Joining(string name, string? folder = null) =>
        new(name, FolderOf(folder ?? name), 0, [SeedNodes, "cluster.bootstrap-expect=0", .. _common]);

    /// <summary>Waits until all replicas match the placement and are spread over exactly these nodes.</summary>
    public async Task<TimeSpan> IsSettledOnAsync(params Member[] nodes)
    {
        string[] names = [.. nodes.Select(node => node.Name).Order(StringComparer.Ordinal)];
        return await Poll.UntilAsync($"the shards lie on {string.Join(", ", names)}", async () =>
        {
            var topology = await nodes[0].TopologyAsync();
            if (topology.Placement is not { Moving: 0, Leaderless: 0 } placement)
                return $"moving {topology.Placement?.Moving}, leaderless {topology.Placement?.Leaderless}";
            string[] holding = [.. placement.Nodes.Where(row => row.Replicas > 0).Select(row => row.Node).Order(StringComparer.Ordinal)];
            if (!holding.SequenceEqual(names)) return $"they lie on {string.Join(", ", holding)}";
            foreach (var shard in topology.Shards)
                if (shard.Replicas.Length != Math.Min(3, nodes.Length)) return $"shard {shard.Shard} has {shard.Replicas.Length} replicas";

            // The first node may not have heard of the latest change yet.
            foreach (var node in nodes[1..])
                if ((await node.TopologyAsync()).Epoch != topology.Epoch) return $"{node.Name} is not at epoch {topology.Epoch}";
            return topology.NotLedBy(names);
        }, Poll.Seldom);
    }

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }

    private string FolderOf(string name) => Path.Combine(_folder.Path, name);
}
