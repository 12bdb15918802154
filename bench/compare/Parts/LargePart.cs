using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Reads of more data than a node's buffers hold, and then overwrites for long enough to include merges.</summary>
internal static class LargePart
{
    private const int ValueBytes = 1000;

    /// <summary>That work on the large data set.</summary>
    public static Work On(Work work, Options options) => work with { Keys = options.Megabytes * 1000, ValueBytes = ValueBytes };

    /// <summary>One key for all clients, values of 16 kB, and a sorted set that grows. <see cref="Run"/> adds its first reads.</summary>
    public static void RunOther(Session session, Contender[] contenders, Results results)
    {
        int megabytes = session.Options.Megabytes;
        Work Wide(Work work) => work with { Name = $"{work.Name} of 16 kB", Keys = 20 * megabytes, ValueBytes = 16 * ValueBytes };
        var works = session.Selected(new Work("INCR of one key", "INCR counter", Expected.Integer), Wide(Work.Set), Wide(Work.Get));
        if (works.Contains(Wide(Work.Get))) session.Fill(contenders, Wide(Work.Set));
        results.Other = session.Rounds(contenders, works);
        Work growth = new($"ZADD of {600 * megabytes:N0} new members", "ZADD growing ? #", Expected.Integer);
        foreach (var work in session.Selected(growth with { Keys = 600 * megabytes, IsFill = true }))
            foreach (var contender in contenders) session.Once(contender, work, results.Other);
    }

    public static void Run(Session session, Contender[] contenders, Results results)
    {
        Work Large(Work work) => On(work.Pipelined(), session.Options);
        var (reads, writes) = (session.Selected(Large(Work.Get)), session.Selected(Large(Work.Set)));
        foreach (var contender in reads is [] && writes is [] ? [] : contenders)
        {
            session.Fill([contender], Large(Work.Set));
            if (results.Other is not { } other) continue;
            foreach (var first in reads) session.Once(contender, first with { Name = $"first {first.Name} of 1 kB" }, other);
        }

        // The system may have dropped the first server's files from memory while the others were filled.
        for (int pass = 0; pass < 2 && reads is [var read]; pass++) session.Fill(contenders, read);
        if (reads is not []) results.Large = session.Rounds(contenders, reads);
        if (writes is not [var write]) return;
        session.Warm([.. contenders.Where(contender => contender.Server is { IsCold: true })], writes);
        results.Lasting = contenders.ToDictionary(contender => contender.Name, contender => session.Lasting(contender, write));
    }
}
