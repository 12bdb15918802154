using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>Commands that go to every shard (C2). The round combines the replies.</summary>
internal static class ShardWideCommands
{
    public static void Size(CommandRouter router, CommandArguments arguments)
    {
        PerShard(router, CommandKind.Count, read: true, onlyLed: router.Session.CountsPerNode);
        router.Round.EndSum();
    }

    /// <summary>FLUSHALL [ASYNC | SYNC] writes one record per shard whatever its size, so both modes are the same.</summary>
    public static void FlushAll(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count > 2 || (arguments.Count == 2 && !arguments.Is(1, "ASYNC"u8) && !arguments.Is(1, "SYNC"u8)))
        {
            router.Fail("ERR syntax error"u8);
            return;
        }

        PerShard(router, CommandKind.FlushAll, read: false, onlyLed: false);
        router.Round.EndAllOk();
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
