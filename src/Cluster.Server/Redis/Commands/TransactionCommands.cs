using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// MULTI, EXEC, DISCARD, WATCH and UNWATCH. Commands are queued unparsed. EXEC runs their handlers into a nested round, whose batch goes to
/// the shard as one <see cref="CommandKind.Transaction"/> command with one reply.
/// </summary>
internal static class TransactionCommands
{
    public static void Multi(CommandRouter router, CommandArguments arguments)
    {
        var transaction = router.Transaction ??= new ClientTransaction();
        if (transaction.IsOpen)
        {
            router.Fail("ERR MULTI calls can not be nested"u8);
            return;
        }

        (transaction.IsOpen, transaction.Database) = (true, router.Database);
        router.Ok();
    }

    public static void Discard(CommandRouter router, CommandArguments arguments)
    {
        if (router.Transaction is not { IsOpen: true } transaction)
        {
            router.Fail("ERR DISCARD without MULTI"u8);
            return;
        }

        transaction.Reset();
        // The session write is discarded too.
        router.Session.NextWrite = default;
        router.Ok();
    }

    public static void Unwatch(CommandRouter router, CommandArguments arguments)
    {
        // Inside a transaction the watches are dropped by its EXEC anyway.
        if (router.Transaction is { IsOpen: false } transaction) transaction.Unwatch();
        router.Ok();
    }

    /// <summary>WATCH key [key …]. Later commands wait for the reply, because EXEC must send its tokens.</summary>
    public static void Watch(CommandRouter router, CommandArguments arguments)
    {
        var transaction = router.Transaction ??= new ClientTransaction();
        if (transaction.IsOpen)
        {
            router.Fail("ERR WATCH inside MULTI is not allowed"u8);
            return;
        }

        if (transaction.RefusalOfWatch(arguments) is { } refusal)
        {
            transaction.HasFailedWatch = true;
            router.Fail(refusal);
            return;
        }

        if (router.IsOfTransactionShard(transaction, arguments[1]) && router.RedirectedAll(arguments, read: false)) return;

        var round = router.Round;
        round.Plan.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            var watched = new WatchedKey(router.Database, arguments[i].ToArray());
            transaction.Watch(watched);
            int batch = router.BatchFor(router.ShardOf(arguments[i]), read: false);
            round.ArgumentBytes += watched.Key.Length;
            round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.Watch, watched.Key));
            round.Plan.AddWatch(watched);
        }

        round.Plan.EndWatches();
        round.SealUntilAnswered();
    }

    public static void Exec(CommandRouter router, CommandArguments arguments)
    {
        if (router.Transaction is not { IsOpen: true } transaction)
        {
            router.Fail("ERR EXEC without MULTI"u8);
            return;
        }

        router.BeginNamed();
        if (transaction.IsBroken) router.Fail("EXECABORT Transaction discarded because of previous errors."u8);
        else if (transaction.HasFailedWatch) router.Local(router.Round.Protocol == 3 ? "_\r\n"u8 : "*-1\r\n"u8);
        else Run(router, transaction);
        router.EndNamed();
        transaction.Reset();
    }

    /// <summary>An EXEC that is refused ends the transaction too.</summary>
    public static void Abort(CommandRouter router, string reason)
    {
        if (router.Transaction is { IsOpen: true }) router.Session.NextWrite = default;
        router.Transaction?.Reset();
        router.Fail("EXECABORT Transaction discarded because of: " + reason);
    }

    private static SampleKey[] SampleOf(CommandRouter router, ClientTransaction transaction)
    {
        var keys = transaction.Watches.ConvertAll(watched => new SampleKey(watched.Database, watched.Key));
        for (int i = 0; i < transaction.Count; i++)
        {
            foreach (int key in router.KeysOf(transaction.SpecOf(i), transaction.ArgumentsOf(i)))
                keys.Add(new SampleKey(transaction.DatabaseOf(i), transaction.ArgumentsOf(i)[key].ToArray()));
        }

        return SampleKey.Choose(keys, router.Map);
    }

    private static void Run(CommandRouter router, ClientTransaction transaction)
    {
        var commands = ReplyRound.RentNested(router.Round.Protocol);
        string? refusal = router.Collect(transaction, commands, out int shard);
        if (commands.Plan.LocalLength > ClientTransaction.BytesMax)
        {
            commands.ReturnNested();
            router.Fail(ClientTransaction.TooManyBytes);
            return;
        }

        foreach (var watched in transaction.Watches)
        {
            int other = router.ShardOf(watched.Database, watched.Key);
            if (shard < 0) shard = other;
            if (shard != other) refusal ??= CommandRouter.CrossShard;
        }

        if (refusal is not null)
        {
            commands.ReturnNested();
            router.Fail(refusal);
            if (refusal == CommandRouter.CrossShard)
                router.Services.Statistics.CrossShard.Count("multi", router.Map)?.Invoke(router.Session, SampleOf(router, transaction));
            return;
        }

        var round = router.Round;
        if (shard < 0 && router.IsNamed)
        {
            commands.ReturnNested();
            router.FailNamed();
            return;
        }

        if (shard < 0)
        {
            round.Plan.AddNested(commands);
            return;
        }

        var nested = commands.Batches == 0 ? null : commands.Batch(0);
        int index = router.BatchFor(shard, read: false);
        var batch = round.Batch(index);
        int before = batch.ArgumentBytes;
        router.Keys.NameClient(batch, withText: router.Map.IsMoving, mayBeDenied: router.Session.User.Restrictions is not null);
        // A named transaction always counts as a write, so that its reply is stored.
        int command = batch.Arguments.BeginTransaction(transaction.Watches.Count, nested?.HasWrite == true || router.IsNamed);
        foreach (var watched in transaction.Watches)
        {
            batch.Database = watched.Database;
            batch.Arguments.AddWatch(watched.Key, watched.Token);
        }

        batch.Arguments.EndTransaction(nested);
        round.ArgumentBytes += batch.ArgumentBytes - before;
        round.AddTransaction(index, command, commands);
    }
}
