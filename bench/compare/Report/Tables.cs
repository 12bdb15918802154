using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Parts;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Report;

/// <summary>The results in Markdown.</summary>
internal static class Tables
{
    private const string None = "–";

    /// <summary>The tables that were measured, by the names of their markers.</summary>
    public static IEnumerable<(string Name, string Text)> Of(Results results, Options options)
    {
        if (options.IsWhole) yield return ("summary", Summary(results));
        if (results.One is { } one) yield return ("one", ByServer(one));
        if (results.Large is { } large) yield return ("large", ByServer(large));
        if (results.Other is { Works.Length: > 0 } other) yield return ("other", ByWork(other));
        if (results.Lasting is { } lasting) yield return ("lasting", Lasting(lasting));
        if (results.Types is { } types) yield return ("types", ByWork(types));
        if (results.Three is { } three) yield return ("three", ByServer(three));
        if (results.Clients is { } clients) yield return ("clients", ByServer(clients));
        if (results.Reads is { } reads) yield return ("reads", Reads(reads));
        if (results.ReadsApart is { } apart) yield return (ReadParts.Apart, Reads(apart));
        if (results.Carried is { } carried) yield return ("carried", Carried(carried));
        if (results.Shards is { } shards) yield return ("shards", Shards(shards));
        (string, Figures?)[] counts =
            [("one", results.One), ("three", results.Three), ("clients", results.Clients), ("shards", results.Shards)];
        foreach (var (name, counted) in counts)
            if (counted is { Counts.Count: > 0 }) yield return ($"counts-{name}", Counts(counted));
        if (results.Release is { Length: > 0 } changes) yield return ("counts-release", Changes(changes));
        if (results.Moves is { } moves) yield return ("moves", Moves(moves, moves.Works.Single()));
        if (results.Failover is { } failover) yield return ("failover", Failover(failover));
    }

    /// <summary>The rate and the processor time, or the 99th percentile of all rounds under a fixed load.</summary>
    public static string Cell(Figures figures, string server, Work work)
    {
        if (figures.Of(server, work) is not { Length: > 0 } samples) return None;
        var all = Sample.Join(samples);
        string cell = work.PerSecond > 0
            ? $"{(all.IsOverloaded ? "over " : "")}{Short(all.Waits.Quantile(0.99).TotalMilliseconds)} ms"
            : $"{figures.PerSecond(server, work):N0} ({Short(Figures.Median(samples.Select(sample => sample.MicrosecondsEach)))} µs)";
        return cell + Errors(all);
    }

    /// <summary>Cluster's rate, and its ratio to Valkey's, without TLS and with it on both sides.</summary>
    private static string Summary(Results results)
    {
        (string Text, Figures? Figures, string Ours, string Peer, Work Work)[] rows =
        [
            ("one node, SET", results.One, Names.Cluster, Names.Valkey, Work.Set),
            ("one node, SET in pipelines of 16", results.One, Names.Cluster, Names.Valkey, Work.Set.Pipelined()),
            ("three nodes, SET", results.Three, Names.Cluster, Names.ValkeyWait, Work.Set),
            ("three nodes, SET in pipelines of 16", results.Three, Names.Cluster, Names.ValkeyWait, Work.Set.Pipelined()),
            ("three nodes, GET", results.Three, Names.Cluster, Names.ValkeyWait, Work.Get),
            ("one client, SET", results.Clients, Names.AtLeader, Names.Valkey, Work.Set.From(1)),
            ("one client, GET", results.Clients, Names.AtLeader, Names.Valkey, Work.Get.From(1)),
            ("one client, GET at a follower", results.Clients, Names.AtFollower, Names.Valkey, Work.Get.From(1)),
            (Libraries.Jobs.Name, results.Clients, Names.AtLeader, Names.Valkey, Libraries.Jobs),
        ];
        return Table(["work", "per second", "against Valkey", "with TLS", "against Valkey with TLS"], rows.Select(row => (string[])
        [
            row.Text, .. Cells(row.Figures, row.Ours, row.Peer, row.Work),
            .. Cells(row.Figures, Names.Tls(row.Ours), Names.Tls(row.Peer), row.Work),
        ]));

        static string[] Cells(Figures? figures, string ours, string peer, Work work) =>
            [figures?.PerSecond(ours, work) is { } rate ? $"{rate:N0}" : None, Ratio(figures?.Ratio(ours, peer, work))];
    }

    private static string ByServer(Figures figures) => Table(
        ["server", .. figures.Works.Select(work => work.PerSecond > 0 ? $"p99 of {work.Name}" : work.Name)],
        [
            .. figures.Servers.Select(server => (string[])[server, .. figures.Works.Select(work => Cell(figures, server, work))]),
            .. figures.Servers.Where(Names.Baseline.Equals).Select(baseline => (string[])
            [
                $"{Names.Cluster} against the {baseline}",
                .. figures.Works.Select(work => work.PerSecond > 0 ? None : Ratio(figures.Ratio(Names.Cluster, baseline, work))),
            ]),
        ]);

    private static string Reads(Figures figures) => string.Join('\n',
    [
        ByServer(figures),
        .. ((string[])[Names.Valkey, Names.Etcd]).Select(peer => Line(
            [$"{Names.AtLeader} against {peer}", .. figures.Works.Select(work => Ratio(figures.Ratio(Names.AtLeader, peer, work)))])),
    ]);

    /// <summary>The busiest node's processor time for each command. In brackets, the gain over clients at the leader alone.</summary>
    private static string Carried(Figures figures)
    {
        return Table(
            ["clients at", .. figures.Works.Select(work => work.Name)],
            figures.Servers.Select(server => (string[])[server, .. figures.Works.Select(work => CellOf(server, work))]));

        string CellOf(string server, Work work) => Figures.Median(Busiest(server, work)) is { } micros
            ? $"{micros:F2} µs ({Ratio(Figures.Median(Busiest(Names.AtLeader, work).Zip(Busiest(server, work), (one, all) => one / all)))})"
                + Errors(Sample.Join(figures.Of(server, work)))
            : None;

        IEnumerable<double> Busiest(string server, Work work) =>
            figures.Of(server, work).Select(sample => sample.BusiestTime.TotalMicroseconds / sample.Succeeded);
    }

    private static string Counts(Figures figures) => Table(
        ["work", "server", .. Counter.Names],
        figures.Counts.Select(row => (string[])
        [
            row.Key.Work, row.Key.Server,
            .. Counter.Names.Select(
                name => !row.Value.TryGetValue(name, out double each) ? None : each < 9.995 ? $"{each:F2}" : $"{each:N0}"),
        ]));

    /// <summary>A cell is "before → now ± noise", and bold if it is worse by more than that.</summary>
    private static string Changes(CostChange[] changes) => Table(
        ["work", .. changes.Select(change => change.Cost).Distinct()],
        changes.GroupBy(change => change.Work).Select(row => (string[])[row.Key, .. row.Select(Change)]));

    private static string Change(CostChange change)
    {
        string text = $"{CostChange.Text(change.Before)} → {CostChange.Text(change.Now)} ± {CostChange.Text(change.Noise)}";
        return change.IsWorse ? $"**{text}**" : text;
    }

    private static string ByWork(Figures figures) => Table(
        ["work", .. figures.Servers, "against Valkey"],
        figures.Works.Select(work => (string[])
        [
            work.Name, .. figures.Servers.Select(server => Cell(figures, server, work)),
            Ratio(figures.Ratio(Names.Cluster, Names.Valkey, work)),
        ]));

    private static string Shards(Figures figures) => Table(
        ["cluster", "SET", "against 1 shard at its leader", "at a follower"],
        figures.Servers.Select(server => (string[])
        [
            server, Cell(figures, server, Work.Set),
            .. ((string[])[Names.OneShard, Names.OneShardForwarded]).Select(one => Ratio(figures.Ratio(
                server, server.EndsWith(Names.Before(""), StringComparison.Ordinal) ? Names.Before(one) : one, Work.Set))),
        ]));

    private static string Moves(Figures figures, Work work) => Table(
        ["cluster", work.Name, $"against {MovesPart.Still}", "seconds", "p99 ms", "longest ms"],
        from server in figures.Servers
        let samples = figures.Of(server, work)
        where samples is not []
        select (string[])
        [
            server, Cell(figures, server, work), Ratio(figures.Ratio(server, MovesPart.Still, work)),
            Short(Figures.Median(samples.Select(sample => sample.Elapsed.TotalSeconds))),
            .. ((double[])[0.99, 1]).Select(share => Short(Sample.Join(samples).Waits.Quantile(share).TotalMilliseconds)),
        ]);

    private static string Lasting(Dictionary<string, (Sample Sample, string Compacted)?> runs) => Table(
        ["server", "SET ×16", "p99 ms", "p99.9 ms", "longest ms", "compaction"],
        runs.Select(run => run.Value is var (sample, compacted)
            ?
            [
                run.Key, $"{sample.PerSecond:N0} ({Short(sample.MicrosecondsEach)} µs){Errors(sample)}",
                .. ((double[])[0.99, 0.999, 1]).Select(share => Short(sample.Waits.Quantile(share).TotalMilliseconds)), compacted,
            ]
            : (string[])[run.Key, None, None, None, None, None]));

    private static string Failover(Dictionary<string, double[]> runs) => Table(
        ["server", "kills", "median ms", "longest ms"],
        runs.Select(run => (string[])[run.Key, $"{run.Value.Length}", $"{Figures.Median(run.Value):N0}", $"{run.Value.Max():N0}"]));

    private static string Errors(Sample sample) => sample.Failed > 0 ? $", {sample.Failed:N0} errors" : "";

    private static string Ratio(double? ratio) => ratio is { } known ? $"{known:F2}" : None;

    private static string Short(double? number) => number < 9.95 ? $"{number:F1}" : $"{number:N0}";

    private static string Table(string[] header, IEnumerable<string[]> rows) => string.Join('\n',
        [Line(header), $"|---|{string.Concat(header.Skip(1).Select(_ => "---:|"))}", .. rows.Select(Line)]);

    private static string Line(string[] cells) => $"| {string.Join(" | ", cells)} |";
}
