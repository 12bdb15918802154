using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The part <c>clients</c>: what an application with few connections sees of three standalone nodes.</summary>
internal sealed class ClientsPart(Session session, Launcher launcher, Results results)
{
    private static readonly Work[] Reads = [Work.Get.From(1), Work.Get.From(4), Libraries.CacheGet];

    private readonly StandaloneClusters _clusters = new(session, launcher);

    public void Run()
    {
        var options = session.Options;
        if (!options.Has("clients")) return;
        bool hasJobs = Libraries.HasBullMq && Workplace.Find(Libraries.NodeProgram) is not null;
        if (!hasJobs) session.Missing.Add("BullMQ");
        var works = session.Selected([.. Reads, Work.Set.From(1), Work.Set.From(4), .. hasJobs ? (Work[])[Libraries.Jobs] : []]);
        if (works is []) return;
        Contender valkey = new(Names.Valkey, session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2)));
        Contender[] all =
        [
            .. Lines(options.Program, name => name),
            .. Lines(options.Program, Names.Tls, usesTls: true),
            .. options.Before is { } before ? Lines(before, Names.Before) : [],
            _clusters.Start($"{Names.AtLeader}, reads = lease", options.Program, settings: "cluster.reads=lease") with { Only = Reads },
            valkey,
            new(Names.Tls(Names.Valkey), session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2, usesTls: true))),
            valkey with { Name = $"{Names.Valkey}, replica", Address = valkey.Server?.Replica, Only = Reads },

            // BullMQ refuses the version of Redis that Kvrocks reports.
            new(Names.Kvrocks, session.Start(Launcher.KvrocksProgram, launcher.Kvrocks)) { Only = [.. works.Except([Libraries.Jobs])] },
        ];
        session.Fill(all, Work.Set);
        if (works.Contains(Libraries.CacheGet)) session.Fill(all, Libraries.CacheGet);
        results.Clients = session.Rounds(all, works, counts: true);
        _clusters.CheckLeadersAndStop();
    }

    private Contender[] Lines(string program, Func<string, string> nameOf, bool usesTls = false)
    {
        var atLeader = _clusters.Start(nameOf(Names.AtLeader), program, usesTls);
        return [atLeader, StandaloneClusters.AtFollower(atLeader, nameOf(Names.AtFollower))];
    }
}
