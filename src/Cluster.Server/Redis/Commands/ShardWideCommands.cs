using Cluster.Commands.Execution;
using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>Commands that go to every shard of a database (C2). The round combines the replies.</summary>
internal static class ShardWideCommands
{
    private static readonly TimeSpan KeysTimeMax = TimeSpan.FromMinutes(1);

    public static void Size(CommandRouter router, CommandArguments arguments)
    {
        if (router.Keys.TryCollect(WholeShardCommands.Size, arguments)) return;
        PerShard(router, CommandKind.Count, read: true, onlyLed: router.Session.CountsPerNode);
        router.Round.Plan.EndCount(router.Session.CountsPerNode ? router.Leads : null);
        // A count that is repeated after the seal must not see the later commands.
        if (router.Map.IsMoving) router.Round.SealUntilAnswered();
    }

    /// <summary>FLUSHALL and FLUSHDB write one record per shard whatever its size, so ASYNC and SYNC are the same.</summary>
    public static void FlushAll(CommandRouter router, CommandArguments arguments)
    {
        if (router.Keys.TryCollect(WholeShardCommands.FlushAll, arguments)) return;
        if (!WholeShardCommands.IsValidFlush(arguments))
        {
            router.Fail("ERR syntax error"u8);
            return;
        }

        var flags = arguments.Is(0, "FLUSHDB"u8) ? CommandFlags.OneDatabase : CommandFlags.None;
        PerShard(router, CommandKind.FlushAll, read: false, onlyLed: false, flags);
        router.Round.Plan.EndAllOk();
    }

    public static void Keys(CommandRouter router, CommandArguments arguments)
    {
        if (router.Keys.TryCollect(WholeShardCommands.Keys, arguments)) return;
        router.Round.AddKeys(router.Database, arguments[1], new ScanRoute(router).AllShards(), KeysTimeMax);
    }

    /// <summary>CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT, through any node. Returns false for any other subcommand.</summary>
    public static bool TryKeysInSlot(CommandRouter router, CommandArguments arguments)
    {
        bool lists = arguments.Is(1, "GETKEYSINSLOT"u8) && arguments.Count == 4;
        if (!lists && !(arguments.Is(1, "COUNTKEYSINSLOT"u8) && arguments.Count == 3)) return false;
        long most = 0;
        if (!StrictInteger.TryParse(arguments[2], out long slot) || (lists && !StrictInteger.TryParse(arguments[3], out most)))
            router.Fail(CommandCall.NotAnInteger);
        else if (slot is < 0 or >= HashSlot.Count || most < 0) router.Fail("ERR Invalid slot" + (lists ? " or number of keys" : ""));
        else if (router.Backend is null) router.Fail(router.Services.Loading);
        else
        {
            int[] shards = new ScanRoute(router, isClusterWide: true, (int)slot).AllShards();
            router.Round.AddKeys(router.Database, "*"u8, shards, KeysTimeMax, (int)slot, lists ? most : null);
        }

        return true;
    }

    public static void RandomKey(CommandRouter router, CommandArguments arguments)
    {
        if (router.Keys.TryCollect(WholeShardCommands.RandomKey, arguments)) return;
        var round = router.Round;
        round.Plan.BeginParts();
        foreach (int shard in router.Map.Serving)
        {
            if (!HasDatabase(router, shard)) continue;
            int batch = router.BatchFor(shard, read: true);
            round.ArgumentBytes += 2 * RespLimits.KeyOverheadBytes;
            round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.Count));
            round.Plan.AddPart(batch, round.Batch(batch).Arguments.AddCall(arguments, writes: false, round.Protocol));
        }

        round.Plan.EndRandomKey();
    }

    private static bool HasDatabase(CommandRouter router, int shard) => router.Map[shard].Keys.Has(router.Database);

    private static void PerShard(CommandRouter router, CommandKind kind, bool read, bool onlyLed, CommandFlags flags = CommandFlags.None)
    {
        bool isForAll = kind == CommandKind.FlushAll && flags != CommandFlags.OneDatabase;
        var round = router.Round;
        round.Plan.BeginParts();
        foreach (int shard in router.Map.Serving)
        {
            if ((onlyLed && !router.Leads(shard)) || !(isForAll || HasDatabase(router, shard))) continue;
            int batch = router.BatchFor(shard, read);
            round.ArgumentBytes += RespLimits.KeyOverheadBytes;
            round.Plan.AddPart(batch, round.Batch(batch).Add(kind, flags: flags));
        }
    }
}
