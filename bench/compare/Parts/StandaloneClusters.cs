using System.Net;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Starts clusters of three nodes and one shard that clients see as one Redis, and knows their leaders.</summary>
internal sealed class StandaloneClusters(Session session, Launcher launcher)
{
    private readonly List<(string Name, Server Server, DnsEndPoint Leader)> _clusters = [];

    /// <summary>Both are null if it did not start.</summary>
    public (Server? Server, DnsEndPoint? Leader) Start(string name, string program, bool usesTls, string setting)
    {
        DnsEndPoint? leader = null;
        var server = session.Start(program, () =>
        {
            var nodes = launcher.Nodes(program, 3, shards: 1, usesTls, [setting, "cluster.balance-leaders-after=0"]);
            leader = LeaderOf(nodes);
            SetIdentity(nodes, "STANDALONE");
            _clusters.Add((name, nodes, leader));
            return nodes;
        });
        return (server, leader);
    }

    /// <summary>Call it after the measurements.</summary>
    public void CheckLeaders()
    {
        foreach (var (name, server, leader) in _clusters)
        {
            session.Try(name, server, () =>
            {
                if (!LeaderOf(server).Equals(leader)) session.Complain($"{name}: its leader has changed, so its lines are mixed up");
            });
        }
    }

    /// <summary>A standalone node hides its leader, and a library would go to the leader of a cluster by itself.</summary>
    private static DnsEndPoint LeaderOf(Server server)
    {
        SetIdentity(server, "CLUSTER");
        return new SlotMap(server.Target).Leaders.Single();
    }

    private static void SetIdentity(Server server, string identity)
    {
        Resp.Call(server.Target, server.Target.Addresses[0], "CLUSTER", "IDENTITY", identity);
        string mode = identity.ToLowerInvariant();
        if (!SpinWait.SpinUntil(() => server.Target.Addresses.All(HasMode), Connection.Patience))
            throw new IOException($"not all nodes have taken the identity {mode}");

        bool HasMode(DnsEndPoint node) => Resp.Info(server.Target, node, "server", "redis_mode") == mode;
    }
}
