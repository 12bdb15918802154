using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The part <c>clients</c>: what an application with few connections sees of three standalone nodes.</summary>
internal sealed class ClientsPart(Session session, Launcher launcher, Results results)
{
    private const string Synced = "a majority syncs";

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
        var valkey = session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(replicas: 2));
        Contender[] all =
        [
            .. Builds(options.Program, name => name),
            .. options.Before is { } before ? Builds(before, Names.Before) : [],
            new(Names.Valkey, valkey) { Consistency = "stale after a failover; one replica receives a SET, and none need have a job" },
            new($"{Names.Valkey}, replica", valkey) { Address = valkey?.Replica, Only = Reads, Consistency = "may be stale" },
            new(Names.Kvrocks, session.Start(Launcher.KvrocksProgram, launcher.Kvrocks))
            {
                // BullMQ refuses the version of Redis that Kvrocks reports.
                Only = [.. works.Except([Libraries.Jobs])], Consistency = "one node, which syncs",
            },
        ];
        session.Fill(all, Work.Set);
        if (works.Contains(Libraries.CacheGet)) session.Fill(all, Libraries.CacheGet);
        results.Clients = (session.Rounds(all, works, counts: true), all);
        _clusters.CheckLeaders();
    }

    private Contender[] Builds(string program, Func<string, string> nameOf) =>
    [
        .. Lines(program, nameOf, Names.Leased(Names.Cluster), "lease", $"linearizable while clocks run; {Synced}"),
        .. Lines(program, nameOf, $"{Names.Cluster}, quorum", "quorum", $"linearizable; {Synced}"),
    ];

    private Contender[] Lines(string program, Func<string, string> nameOf, string name, string reads, string consistency)
    {
        var (server, leader) = _clusters.Start(nameOf(name), program, usesTls: false, $"cluster.reads={reads}");
        var follower = server?.Target.Addresses.First(address => !address.Equals(leader));
        return
        [
            new(nameOf($"{name}, leader"), server) { Address = leader, Consistency = consistency },
            new(nameOf($"{name}, follower"), server) { Address = follower, Consistency = consistency },
        ];
    }
}
