using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Node.Resp;

/// <summary>Commands that go to every shard (C2). The round combines the replies.</summary>
internal static class ShardWideCommands
{
    private static readonly TimeSpan KeysTimeMax = TimeSpan.FromMinutes(1);

    public static void Size(CommandRouter router, CommandArguments arguments)
    {
        if (router.TryCollect(WholeShardCommands.Size, arguments)) return;
        PerShard(router, CommandKind.Count, read: true, onlyLed: router.Session.CountsPerNode);
        router.Round.EndSum();
    }

    /// <summary>FLUSHALL [ASYNC | SYNC] writes one record per shard whatever its size, so both modes are the same.</summary>
    public static void FlushAll(CommandRouter router, CommandArguments arguments)
    {
        if (router.TryCollect(WholeShardCommands.FlushAll, arguments)) return;
        if (!WholeShardCommands.IsValidFlush(arguments))
        {
            router.Fail("ERR syntax error"u8);
            return;
        }

        PerShard(router, CommandKind.FlushAll, read: false, onlyLed: false);
        router.Round.EndAllOk();
    }

    public static void Keys(CommandRouter router, CommandArguments arguments)
    {
        if (router.TryCollect(WholeShardCommands.Keys, arguments)) return;
        router.Round.AddKeys(arguments[1], new ScanRoute(router).AllShards(), KeysTimeMax);
    }

    public static void RandomKey(CommandRouter router, CommandArguments arguments)
    {
        if (router.TryCollect(WholeShardCommands.RandomKey, arguments) || !router.TryLevel(FeatureLevels.Collections)) return;
        var round = router.Round;
        round.BeginParts();
        for (int shard = 0; shard < router.Backend!.Router.Shards; shard++)
        {
            int batch = router.BatchFor(shard, read: true);
            round.ArgumentBytes += 2 * RespLimits.KeyOverheadBytes;
            round.AddPart(batch, round.Batch(batch).Add(CommandKind.Count));
            round.AddPart(batch, round.Batch(batch).AddCall(arguments, writes: false, round.Protocol));
        }

        round.EndRandomKey();
    }

    private static void PerShard(CommandRouter router, CommandKind kind, bool read, bool onlyLed)
    {
        var round = router.Round;
        round.BeginParts();
        for (int shard = 0; shard < router.Backend!.Router.Shards; shard++)
        {
            if (onlyLed && !router.Leads(shard)) continue;
            int batch = router.BatchFor(shard, read);
            round.ArgumentBytes += RespLimits.KeyOverheadBytes;
            round.AddPart(batch, round.Batch(batch).Add(kind));
        }
    }
}
