using Cluster.Buckets.Client;
using Cluster.Buckets.Documents;
using Cluster.Server.PageLogs;
using ClusterConnections;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>The bucket of the running cluster into which a restore or an undo writes. It need not exist.</summary>
internal sealed class LiveBucket : IDisposable
{
    private readonly HttpMessageHandler _handler = AdminClient.NewHandler(followsRedirects: false);
    private readonly NodeRing _nodes;

    public LiveBucket(string address, string name)
    {
        if (!PageLogName.IsValid(name)) throw new NodeRefusedException($"expected a bucket name of {PageLogName.Rule}");
        _nodes = BucketAddresses.Parse(AdminClient.UrlOf(address).AbsoluteUri, name);
        Channel = new ClusterChannel(_nodes, new() { Handler = _handler });
    }

    public IBucketChannel Channel { get; }

    /// <summary>Reading the archive may take hours, so the address and the credentials are checked first.</summary>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        using var check = new ClusterChannel(_nodes, new() { Handler = _handler, RetryFor = TimeSpan.FromSeconds(10) });
        await check.ReadAllAsync("status", [], cancellation);
    }

    /// <summary>It takes the mapping of the archived documents, or refuses if it has another.</summary>
    public async Task TakeMappingAsync(Catalog past, CancellationToken cancellation)
    {
        if (past.Collections.IsPublished || past.Mapping == 0) return;
        var nothing = new BsonDocument("commands", new BsonArray());

        // Only a bucket that exists records it.
        await Channel.WriteAsync("transaction", nothing, cancellation);
        using var naming = new ClusterChannel(_nodes, new() { Handler = _handler }) { Mapping = past.Mapping };
        await naming.WriteAsync("transaction", nothing, cancellation);
    }

    public void Dispose()
    {
        using (_handler) Channel.Dispose();
    }
}
