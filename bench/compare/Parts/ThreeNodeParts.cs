using System.Diagnostics;
using System.Net.Security;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The parts <c>three</c> and <c>shards</c>, which share the clusters with three shards, and the parts of --at.</summary>
internal sealed class ThreeNodeParts(Session session, Launcher launcher, Results results)
{
    public static readonly Work Set64 = Work.Set.From(64), Get64 = Work.Get.From(64);

    /// <summary>A cluster begins to balance its leaders after a minute.</summary>
    private static readonly TimeSpan SpreadPatience = TimeSpan.FromSeconds(150);

    private readonly Options _options = session.Options;
    private readonly Work _fixed = Work.Set.At(session.Options.Rate);

    private Work[] Works => session.Selected(Work.Set, Set64, Get64, Work.Set.Pipelined(), _fixed);

    public void Run()
    {
        bool hasThree = _options.Has("three") && Works is not [];
        bool hasShards = _options.Has("shards") && session.Selected(Work.Set) is not [];
        if (!hasThree && !hasShards) return;
        Build[] builds =
        [
            new(_options.Program, name => name, Nodes(_options.Program, 3)),
            .. _options.Before is { } before ? (Build[])[new(before, Names.Before, Nodes(before, 3))] : [],
        ];
        if (hasThree) Peers(builds);
        if (hasShards) Shards(builds);
    }

    public void RunRemote()
    {
        string? user = Environment.GetEnvironmentVariable("CLUSTER_USER");
        string? password = Environment.GetEnvironmentVariable("CLUSTER_PASSWORD");
        string name = Environment.GetEnvironmentVariable("CLUSTER_TLS_NAME") ?? _options.At[0].Host;
        var target = new Target(_options.At)
        {
            Tls = _options.UsesTls ? new SslClientAuthenticationOptions { TargetHost = name } : null,
            Credentials = password is null ? [] : [user ?? "default", password],
        };
        var server = new Server(target, []) { IsCold = true };
        Contender aware = new(Names.Cluster, server) { Routing = Routing.Leaders }, spread = new($"{Names.Cluster}, any node", server);
        if (_options.Has("three") && Works is not [])
        {
            session.Fill([aware], Work.Set);
            results.Three = session.Rounds([aware, spread], Works);
        }

        if (_options.Has("large")) LargePart.Run(session, [aware], results);
    }

    private void Peers(Build[] builds)
    {
        Contender[] ours =
        [
            .. builds.Select(build => new Contender(build.Name(Names.Cluster), build.Three) { Routing = Routing.Leaders }),
            new(Names.Tls(Names.Cluster), Nodes(_options.Program, 3, usesTls: true)) { Routing = Routing.Leaders },
        ];
        Contender valkey = new(Names.ValkeyWait, session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2)));
        Contender[] all =
        [
            .. ours, valkey, valkey with { Name = Names.ValkeyWaitAof, Wait = ["WAITAOF", "1", "1", "0"] },
            new(Names.Etcd, session.Start(Launcher.EtcdProgram, launcher.Etcd)) { Only = [Work.Set, Set64, Get64, _fixed] },
            new(Names.Baseline, session.Start(Baseline.Program, () => launcher.Baseline(followers: 2))),
        ];
        session.Fill(all, Work.Set);
        session.Warm(ours, Works);
        AwaitSpreadLeaders(ours);
        results.Three = session.Rounds(all, Works, counts: true);
        foreach (var server in all.Skip(builds.Length).Select(contender => contender.Server).Distinct()) server?.Stop();
    }

    private void Shards(Build[] builds)
    {
        Contender[] all = [.. builds.SelectMany(Sharded)];
        session.Warm([.. all.Where(contender => contender.Server is { IsCold: true })], [Work.Set]);
        AwaitSpreadLeaders(all);
        results.Shards = session.Rounds(all, [Work.Set], counts: true);
    }

    private Contender[] Sharded(Build build)
    {
        Server? many = Nodes(build.Program, 32), one = Nodes(build.Program, 1);
        return
        [
            new(build.Name(Names.OneShard), one) { Routing = Routing.FirstLeader },
            new(build.Name(Names.OneShardForwarded), one) { Routing = Routing.Follower },
            new(build.Name(Names.ThreeShards), build.Three) { Routing = Routing.FirstLeader },
            new(build.Name(Names.ManyShards), many) { Routing = Routing.FirstLeader },
        ];
    }

    /// <summary>A node that leads every shard forwards nothing, which would flatter the cluster.</summary>
    private void AwaitSpreadLeaders(Contender[] contenders)
    {
        var clock = Stopwatch.StartNew();
        foreach (var (name, server) in contenders)
        {
            if (server is null) continue;
            session.Try(name, server, () =>
            {
                while (!IsSpread(server.Target) && clock.Elapsed < SpreadPatience) Thread.Sleep(500);
                if (!IsSpread(server.Target)) session.Complain($"{name}: its leaders are not evenly spread");
            });
        }
    }

    private static bool IsSpread(Target target)
    {
        var map = new SlotMap(target);
        int[] led = [.. target.Addresses.Select(address => map.Leaders.Count(address.Equals))];
        return led.Max() - led.Min() <= 1;
    }

    private Server? Nodes(string program, int shards, bool usesTls = false) =>
        session.Start(program, () => launcher.Nodes(program, 3, shards, usesTls));

    /// <summary>A program, how its lines are named, and its cluster with three shards.</summary>
    private sealed record Build(string Program, Func<string, string> Name, Server? Three);
}
