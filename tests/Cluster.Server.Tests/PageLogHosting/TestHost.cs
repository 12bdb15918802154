using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Tests.Support;

namespace Cluster.Server.Tests.PageLogHosting;

internal static class TestHost
{
    /// <summary>That of a node without links.</summary>
    public static PageLogWatch Watch()
    {
        var self = new NodeHandle(Guid.NewGuid(), "node", new FixedTopology(), TimeSpan.FromSeconds(30), () => null, () => "LOADING");
        return new PageLogWatch(new RemoteCommits(self, new PeerClient(), CancellationToken.None));
    }
}
