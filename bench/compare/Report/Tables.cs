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
        if (options.IsWhole) yield return ("summary", Summary(results, options));
        if (results.One is { } one) yield return ("one", ByServer(one));
        if (results.Large is { } large) yield return ("large", ByServer(large));
        if (results.Other is { Works.Length: > 0 } other) yield return ("other", ByWork(other));
        if (results.Lasting is { } lasting) yield return ("lasting", Lasting(lasting));
        if (results.Types is { } types) yield return ("types", ByWork(types));
        if (results.Three is { } three) yield return ("three", ByServer(three));
        if (results.Clients is var (clients, lines))
        {
            yield return ("clients", Clients(clients, lines));
            yield return ("clients-against-valkey", AgainstValkey(clients));
        }

        if (results.Shards is { } shards) yield return ("shards", Shards(shards));
        (string, Figures?)[] counts =
            [("one", results.One), ("three", results.Three), ("clients", results.Clients?.Figures), ("shards", results.Shards)];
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

    private static string Summary(Results results, Options options)
    {
        string[] Row(string work, Func<Func<string, string>, string> cell) =>
            options.Before is null ? [work, cell(name => name)] : [work, cell(Names.Before), cell(name => name)];

        string[] Against(string text, Figures? figures, string peer, Work work) =>
            Row(text, name => Ratio(figures?.Ratio(name(Names.Cluster), peer, work)));

        string[] Sharded(string text, string shards) =>
            Row(text, name => Ratio(results.Shards?.Ratio(name(shards), name(Names.OneShard), Work.Set)));

        TimeSpan? Longest(string name) => results.Lasting?.GetValueOrDefault(name)?.Sample.Waits.Longest;

        return Table(options.Before is null ? ["work", "Cluster"] : ["work", "before", "now"],
        [
            Row("writes resume after `kill -9` of a leader, median",
                name => results.Failover?.GetValueOrDefault(name(Names.Cluster)) is { } times ? $"{Figures.Median(times):N0} ms" : None),
            Sharded("SET through one of three nodes, 3 shards, against 1 shard at its leader", Names.ThreeShards),
            Sharded("the same with 32 shards", Names.ManyShards),
            Against("three nodes, SET, against Valkey with `WAIT 1`", results.Three, Names.ValkeyWait, Work.Set),
            Against("the same against Valkey with `WAITAOF 1 1`", results.Three, Names.ValkeyWaitAof, Work.Set),
            Against("three nodes, SET with 64 clients, against etcd", results.Three, Names.Etcd, ThreeNodeParts.Set64),
            Against("three nodes, GET with 64 clients, against etcd", results.Three, Names.Etcd, ThreeNodeParts.Get64),
            Against("one node, SET, against Valkey", results.One, Names.Valkey, Work.Set),
            Against("one node, GET with a pipeline of 16, against Valkey", results.One, Names.Valkey, Work.Get.Pipelined()),
            Against($"the same over {options.Megabytes:N0} MB of 1 kB values", results.Large, Names.Valkey, Work.Get.Pipelined()),
            Row($"longest wait in {options.Lasting.TotalSeconds} s of overwrites at full speed, against Valkey's (less is better)",
                name => Ratio(Longest(name(Names.Cluster)) / Longest(Names.Valkey))),
        ]);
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

    private static string Clients(Figures figures, Contender[] lines) => Table(
        ["server", .. figures.Works.Select(work => work.Name)],
        lines.Select(line => (string[])[line.Name, .. figures.Works.Select(work => Cell(figures, line.Name, work))]))
        + "\n\n" + Table(["server", "reads; writes"], lines.Select(line => (string[])[line.Name, line.Consistency]));

    private static string AgainstValkey(Figures figures) => Table(
        ["server", .. figures.Works.Select(work => work.Name)],
        figures.Servers.Where(server => server != Names.Valkey).Select(server =>
            (string[])[server, .. figures.Works.Select(work => Ratio(figures.Ratio(server, Names.Valkey, work)))]));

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
