using Cluster.Server.Redis;
using Xunit;

namespace Cluster.Server.Tests.Support;

/// <summary>Connections that share a node with one live shard, and with it its users, settings and statistics.</summary>
internal sealed class OneNode : IAsyncDisposable
{
    private readonly LiveShards _live = new(1);
    private readonly List<RespClient> _clients = [];

    public OneNode(Identity identity = Identity.Cluster)
    {
        var topology = new FixedTopology();
        Services = new RespServices(_live.NodeId, "node-1", topology, new RespOptions { Identity = identity })
        {
            Backend = _live.Backend,
        };
        Admin = Connect();
    }

    public RespServices Services { get; }

    public RespClient Admin { get; }

    public RespClient Connect()
    {
        _clients.Add(new RespClient(Services));
        return _clients[^1];
    }

    /// <summary>Creates the user `app` with those rules and connects as that user.</summary>
    public async Task<RespClient> ConnectAsAppAsync(string rules)
    {
        Assert.Equal("+OK", await CallAsync("ACL SETUSER app reset on >secret " + rules));
        var client = Connect();
        Assert.Equal("+OK", await client.CallAsync("AUTH", "app", "secret"));
        return client;
    }

    /// <summary>Sends the words as the default user.</summary>
    public Task<string> CallAsync(string words) => Admin.CallAsync(words.Split(' '));

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients) await client.DisposeAsync();
        await _live.DisposeAsync();
    }
}
