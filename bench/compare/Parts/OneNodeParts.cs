using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>The parts <c>one</c>, <c>large</c> and <c>types</c>, which share their warm servers.</summary>
internal sealed class OneNodeParts(Session session, Launcher launcher, Results results)
{
    private readonly Options _options = session.Options;

    public void Run()
    {
        if (!_options.Has("one") && !_options.Has("large") && !_options.Has("types")) return;
        Contender[] plain =
        [
            Node(Names.Cluster, _options.Program),
            .. _options.Before is { } before ? (Contender[])[Node(Names.Before(Names.Cluster), before)] : [],
            new(Names.Valkey, session.Start(Launcher.ValkeyProgram, () => launcher.Valkey())),
        ];
        Contender[] withKvrocks = [.. plain, new(Names.Kvrocks, session.Start(Launcher.KvrocksProgram, launcher.Kvrocks))];
        if (_options.Has("one")) Small(withKvrocks);
        if (_options.Has("large")) LargePart.RunOther(session, withKvrocks, results);
        if (_options.Has("large")) LargePart.Run(session, withKvrocks, results);
        withKvrocks[^1].Server?.Stop();
        if (_options.Has("types")) TypesPart.Run(session, plain, results);
    }

    private void Small(Contender[] plain)
    {
        var works = session.Selected(Work.Set, Work.Get, Work.Set.Pipelined(), Work.Get.Pipelined(), Work.Set.At(_options.Rate));
        if (works is []) return;
        Contender garnet = new(Names.Garnet, session.Start(Launcher.GarnetProgram, () => launcher.Garnet()));
        Contender baseline = new(Names.Baseline, session.Start(Baseline.Program, () => launcher.Baseline()));
        Contender[] secure =
        [
            Node(Names.Tls(Names.Cluster), _options.Program, usesTls: true),
            .. _options.Before is { } before ? (Contender[])[Node(Names.Before(Names.Tls(Names.Cluster)), before, usesTls: true)] : [],
            new(Names.Tls(Names.Valkey), session.Start(Launcher.ValkeyProgram, () => launcher.Valkey(usesTls: true))),
            new(Names.Tls(Names.Garnet), session.Start(Launcher.GarnetProgram, () => launcher.Garnet(usesTls: true))),
        ];
        Contender[] all = [.. plain, garnet, baseline, .. secure];
        session.Fill(all, Work.Set);
        results.One = session.Rounds(all, works, counts: true);
        foreach (var contender in all.Except(plain)) contender.Server?.Stop();
    }

    private Contender Node(string name, string program, bool usesTls = false) =>
        new(name, session.Start(program, () => launcher.Nodes(program, 1, usesTls: usesTls)));
}
