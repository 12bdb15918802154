using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Starts clusters of three nodes that clients see as one Redis, and knows the leaders of their first shards.</summary>
internal sealed class StandaloneClusters(Session session, Launcher launcher)
{
    /// <summary>With several shards, the leaders are at their places by then.</summary>
    private static readonly TimeSpan Balancing = TimeSpan.FromSeconds(15);

    private readonly List<(string Name, Server Server, DnsEndPoint Leader)> _clusters = [];

    /// <summary>The line whose clients use that leader. Its server is null if it did not start.</summary>
    public Contender Start(string name, string program, bool usesTls = false, int shards = 1, params string[] settings)
    {
        DnsEndPoint? leader = null;
        var server = session.Start(program, () =>
        {
            var nodes = launcher.Nodes(program, 3, shards, usesTls, ["cluster.balance-leaders-after=2s", .. settings]);
            if (shards > 1) Thread.Sleep(Balancing);
            leader = LeaderOf(nodes);
            _clusters.Add((name, nodes, leader));
            return nodes;
        });
        return new Contender(name, server) { Address = leader };
    }

    /// <summary>The same cluster, with its clients at another node.</summary>
    public static Contender AtFollower(Contender atLeader, string name) => atLeader with
    {
        Name = name, Address = atLeader.Server?.Target.Addresses.First(address => !address.Equals(atLeader.Address)),
    };

    /// <summary>Call it after the measurements. It ends all these clusters.</summary>
    public void CheckLeadersAndStop()
    {
        foreach (var (name, server, leader) in _clusters)
        {
            session.Try(name, server, () =>
            {
                if (!LeaderOf(server).Equals(leader)) session.Complain($"{name}: its leader has changed, so its lines are mixed up");
            });
            server.Stop();
        }

        _clusters.Clear();
    }

    private static DnsEndPoint LeaderOf(Server server)
    {
        string status = (string)Resp.Call(server.Target, server.Target.Addresses[0], "CLUSTER", "RESHARD", "STATUS")!;
        string leader = Regex.Match(status, @"leader=(\S+)").Groups[1].Value;
        var port = Regex.Match(status, $@"node={Regex.Escape(leader)} resp=\S*:(\d+)").Groups[1];
        if (!port.Success) throw new IOException($"the first shard has no leader: {status}");
        return server.Target.Addresses.Single(address => address.Port == int.Parse(port.Value, CultureInfo.InvariantCulture));
    }
}
