using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>The subcommands of MEMORY that describe the node. MEMORY USAGE runs on the shard of its key.</summary>
internal static class MemoryCommand
{
    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "STATS"u8)) Statistics(ref output, router);
        else if (arguments.Is(1, "DOCTOR"u8))
        {
            output.Text($"The process has {Environment.WorkingSet >> 20} MiB resident. "
                + $"Its managed heap has {GC.GetTotalMemory(false) >> 20} MiB, and clients hold {router.Services.Guard.Bytes >> 20} MiB. "
                + "Values are on disk and in the system's page cache.\n");
        }
        else if (arguments.Is(1, "MALLOC-STATS"u8))
        {
            var heap = GC.GetGCMemoryInfo();
            output.Text($"heap_bytes:{heap.HeapSizeBytes}\ncommitted_bytes:{heap.TotalCommittedBytes}\n"
                + $"fragmented_bytes:{heap.FragmentedBytes}\ncollections:{GC.CollectionCount(0)}\n");
        }
        else if (arguments.Is(1, "PURGE"u8))
        {
            // A blocking collection could pause the leaders for an election timeout.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            output.Ok();
        }
        else Subcommands.HelpOrRefuse(ref output, "memory", arguments);
    }

    private static void Statistics(ref RespOutput output, CommandRouter router)
    {
        long keys = router.Backend?.Directory.Serving.Where(cell => cell.HasLocalReplica).Sum(cell => cell.Keys) ?? 0;
        output.MapHeader(6);
        output.Pair("peak.allocated", InfoCommand.PeakMemory());
        output.Pair("total.allocated", MemoryBudget.OfProcess.UsedBytes);
        output.Pair("clients.normal", router.Services.Guard.Bytes);
        output.Pair("keys.count", keys);
        output.Pair("allocator.resident", Environment.WorkingSet);
        output.Pair("fragmentation.bytes", GC.GetGCMemoryInfo().FragmentedBytes);
    }
}
