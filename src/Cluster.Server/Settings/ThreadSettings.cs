using Cluster.Node.Configuration;
using Cluster.Storage.Threading;

namespace Cluster.Server.Settings;

/// <summary>The keys of `cluster.threads`. Null stands for `auto`.</summary>
internal sealed record ThreadSettings(int? EventLoops, int? Sync, int? Merge, int? Hints, int? DiskReads, int? Scripts)
{
    public static ThreadSettings Auto { get; } = new(null, null, null, null, null, null);

    public static ThreadSettings Read(SettingsReader reader)
    {
        int? Count(string name, int max) =>
            SettingsLoader.AutoOrInteger(reader, "cluster.threads." + name, auto: 0, 1, max) is > 0 and var count ? count : null;

        return new(
            Count("event-loops", 256), Count("sync", 256), Count("merge", 256), Count("hints", 256), Count("disk-reads", 4096),
            Count("scripts", 4096));
    }

    /// <summary>What a node with that many shards runs on this machine.</summary>
    public ThreadPlan PlanFor(int shards)
    {
        var auto = ThreadPlan.For(Environment.ProcessorCount, shards, MemoryBudget.OfProcess.Plan.Bytes);
        return new ThreadPlan(
            EventLoops ?? auto.EventLoops, Sync ?? auto.Sync, Merge ?? auto.Merge, Hints ?? auto.Hints, DiskReads ?? auto.DiskReads,
            Scripts ?? auto.Scripts);
    }
}
