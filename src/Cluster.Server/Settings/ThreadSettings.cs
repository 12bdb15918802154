using Cluster.Platform.Memory;
using Cluster.Platform.Threading;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The keys of `cluster.threads`. Null stands for `auto`.</summary>
internal sealed record ThreadSettings(int? EventLoops, int? Sync, int? Merge, int? Hints, int? DiskReads, int? Scripts)
{
    public static ThreadSettings Auto { get; } = new(null, null, null, null, null, null);

    public static ThreadSettings Read(SettingsReader reader) => new(
        reader.Get(ResourceSection.ThreadsEventLoops), reader.Get(ResourceSection.ThreadsSync), reader.Get(ResourceSection.ThreadsMerge),
        reader.Get(ResourceSection.ThreadsHints), reader.Get(ResourceSection.ThreadsDiskReads), reader.Get(ResourceSection.ThreadsScripts));

    /// <summary>What a node with that many shards runs on this machine.</summary>
    public ThreadPlan PlanFor(int shards)
    {
        var auto = ThreadPlan.For(Environment.ProcessorCount, shards, MemoryBudget.OfProcess.Plan.Bytes);
        return new ThreadPlan(
            EventLoops ?? auto.EventLoops, Sync ?? auto.Sync, Merge ?? auto.Merge, Hints ?? auto.Hints, DiskReads ?? auto.DiskReads,
            Scripts ?? auto.Scripts);
    }
}
