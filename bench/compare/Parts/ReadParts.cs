using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The parts about confirmed reads of one shard on three nodes.</summary>
internal sealed class ReadParts(Session session, Launcher launcher, Results results)
{
    /// <summary>The part <c>reads</c> under the name of its own table. bench/reads-apart adds the delay.</summary>
    public const string Apart = "reads-apart";

    private const int RequestsPerWrite = 10;

    private static readonly Work[] Single = [Work.Get.From(1), Work.Get.From(4), Work.Get.From(50)];

    private readonly Options _options = session.Options;
    private readonly StandaloneClusters _clusters = new(session, launcher);

    public void Run()
    {
        if (_options.Has("reads")) results.Reads = BesidePeers();
        if (_options.Has(Apart)) results.ReadsApart = BesidePeers();
        if (_options.Has("carried")) results.Carried = Carried();
    }

    private Figures? BesidePeers()
    {
        if (session.Selected([.. Single, Work.Get.Pipelined()]) is not [_, ..] works) return null;
        var etcd = session.Start(Launcher.EtcdProgram, launcher.Etcd);
        Contender[] all =
        [
            .. Lines(_options.Program, name => name),
            .. _options.Before is { } before ? Lines(before, Names.Before) : [],
            _clusters.Start($"{Names.AtLeader}, reads = lease", _options.Program, settings: "cluster.reads=lease"),
            new(Names.Valkey, session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2))),
            new(Names.Etcd, etcd) { Address = etcd is null ? null : Launcher.LeaderOfEtcd(etcd), Only = Single },
        ];
        return Measure(all, works);

        Contender[] Lines(string program, Func<string, string> nameOf)
        {
            var atLeader = _clusters.Start(nameOf(Names.AtLeader), program);
            return [atLeader, StandaloneClusters.AtFollower(atLeader, nameOf(Names.AtFollower))];
        }
    }

    /// <summary>On machines of their own, the busiest node limits what the three carry.</summary>
    private Figures? Carried()
    {
        Work[] reads = [Work.Get, Work.Get.Pipelined()];
        if (session.Selected([.. reads, .. reads.Select(read => read.WithWrites(RequestsPerWrite))]) is not [_, ..] works) return null;
        Contender[] all = [.. Lines(_options.Program, name => name), .. _options.Before is { } before ? Lines(before, Names.Before) : []];
        return Measure(all, works);

        Contender[] Lines(string program, Func<string, string> nameOf)
        {
            var atLeader = _clusters.Start(nameOf(Names.AtLeader), program);
            return [atLeader, atLeader with { Name = nameOf(Names.AtAllNodes), Address = null }];
        }
    }

    private Figures Measure(Contender[] all, Work[] works)
    {
        session.Fill(all, Work.Set);
        // A cluster's second line uses other nodes and code, so it needs the long warm-up too.
        foreach (var contender in all.Except(all.DistinctBy(contender => contender.Server)))
        {
            session.Warm([contender], works);
            contender.Server?.IsCold = true;
        }

        var figures = session.Rounds(all, works);
        _clusters.CheckLeadersAndStop();
        foreach (var contender in all) contender.Server?.Stop();
        return figures;
    }
}
