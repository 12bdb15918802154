namespace Cluster.Shards.Topology;

/// <summary>The users and settings of a cluster, or a change of them. The topology only carries them, and the server reads them.</summary>
internal sealed record SharedConfig(string Json)
{
    /// <summary>Messages get logged, and this one has the hashes of passwords.</summary>
    public override string ToString() => nameof(SharedConfig);
}
