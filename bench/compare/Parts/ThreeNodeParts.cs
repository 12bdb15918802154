using System.Net.Security;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The parts <c>three</c> and <c>shards</c>, and the parts of --at.</summary>
internal sealed class ThreeNodeParts(Session session, Launcher launcher, Results results)
{
    private static readonly string[] WaitAof = ["WAITAOF", "1", "1", "0"];

    private readonly Options _options = session.Options;
    private readonly Work _fixed = Work.Set.At(session.Options.Rate);
    private readonly StandaloneClusters _clusters = new(session, launcher);

    private Work[] Works => session.Selected(Work.Set, Work.Get, Work.Set.Pipelined(), _fixed);

    public void Run()
    {
        if (_options.Has("three") && Works is not []) Peers();
        if (_options.Has("shards") && session.Selected(Work.Set) is not []) Shards();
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

    private void Peers()
    {
        Contender valkey = new(Names.ValkeyWait, session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2)));
        Contender[] all =
        [
            _clusters.Start(Names.Cluster, _options.Program),
            .. _options.Before is { } before ? (Contender[])[_clusters.Start(Names.Before(Names.Cluster), before)] : [],
            valkey, valkey with { Name = Names.ValkeyWaitAof, Wait = WaitAof },
            new(Names.Etcd, session.Start(Launcher.EtcdProgram, launcher.Etcd)) { Only = [Work.Set, Work.Get, _fixed] },
            new(Names.Baseline, session.Start(Baseline.Program, () => launcher.Baseline(followers: 2))),
            _clusters.Start(Names.Tls(Names.Cluster), _options.Program, usesTls: true),
            new(Names.Tls(Names.ValkeyWait), session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2, usesTls: true))),
        ];
        session.Fill(all, Work.Set);
        results.Three = session.Rounds(all, Works, counts: true);
        _clusters.CheckLeadersAndStop();
        foreach (var contender in all) contender.Server?.Stop();
    }

    private void Shards()
    {
        Contender[] all =
            [.. Sharded(_options.Program, name => name), .. _options.Before is { } before ? Sharded(before, Names.Before) : []];
        results.Shards = session.Rounds(all, [Work.Set], counts: true);
        _clusters.CheckLeadersAndStop();
    }

    private Contender[] Sharded(string program, Func<string, string> nameOf)
    {
        var one = _clusters.Start(nameOf(Names.OneShard), program);
        return
        [
            one, StandaloneClusters.AtFollower(one, nameOf(Names.OneShardForwarded)),
            _clusters.Start(nameOf(Names.ThreeShards), program, shards: 3),
            _clusters.Start(nameOf(Names.ManyShards), program, shards: 32),
        ];
    }
}
