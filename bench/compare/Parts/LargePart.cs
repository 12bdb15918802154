using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Reads of more data than a node's buffers hold, and then overwrites for long enough to include merges.</summary>
internal static class LargePart
{
    private const int ValueBytes = 1000;

    /// <summary>That work on the large data set.</summary>
    public static Work On(Work work, Options options) => work with { Keys = options.Megabytes * 1000, ValueBytes = ValueBytes };

    public static void Run(Session session, Contender[] contenders, Results results)
    {
        Work Large(Work work) => On(work.Pipelined(), session.Options);
        var (reads, writes) = (session.Selected(Large(Work.Get)), session.Selected(Large(Work.Set)));
        if (reads is not [] || writes is not []) session.Fill(contenders, Large(Work.Set));
        // The system may have dropped the first server's files from memory while the others were filled.
        for (int pass = 0; pass < 2 && reads is [var read]; pass++) session.Fill(contenders, read);
        if (reads is not []) results.Large = session.Rounds(contenders, reads);
        if (writes is not [var write]) return;
        session.Warm([.. contenders.Where(contender => contender.Server is { IsCold: true })], writes);
        results.Lasting = contenders.ToDictionary(contender => contender.Name, contender => session.Lasting(contender, write));
    }
}
