namespace Cluster.Journal.Tests;

/// <summary>One node with three shards. Its tests run in turn, each under a journal name of its own.</summary>
[CollectionDefinition(nameof(SharedNode))]
public sealed class SharedNode : IAsyncLifetime, ICollectionFixture<SharedNode>
{
    public ClusterNode Node { get; private set; } = null!;

    public async Task InitializeAsync() => Node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "3");

    public async Task DisposeAsync() => await Node.DisposeAsync();

    internal Application Start(string hocon = "") => new([Node.Endpoint], hocon);
}
