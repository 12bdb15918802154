using System.Collections.Immutable;

namespace Cluster.Server.Redis.Commands;

// Data commands that may have no key, or that concern every shard.
internal sealed partial class CommandRouter
{
    /// <summary>The queued commands of a transaction are being routed.</summary>
    public bool IsCollecting => _collecting;

    /// <summary>The shard to which <see cref="Call"/> would send the command.</summary>
    public int ShardOfCall(DataCommand command, CommandArguments arguments) =>
        KeysOf(command, arguments) is [var key, ..] ? ShardOf(arguments[key]) : KeylessShard();

    /// <summary>Sends a data command without keys to those shards (C2). Returns false if it was answered with an error.</summary>
    /// <param name="needsAll">Whether it fails if any shard fails. Otherwise one success is the reply.</param>
    public bool CallShards(ImmutableArray<int> shards, CommandArguments arguments, bool writes, bool needsAll)
    {
        if (!TryLevel(FeatureLevels.Collections)) return false;
        long bytes = 0;
        for (int i = 0; i < arguments.Count; i++) bytes += arguments[i].Length + RespLimits.KeyOverheadBytes;
        if (_collecting || bytes * shards.Length > 4L * RespLimits.CommandBytesMax)
        {
            FailWhole(_collecting ? "ERR Command not allowed inside a transaction" : "ERR the command is too large to go to every shard");
            return false;
        }

        _round.BeginParts();
        foreach (int shard in shards)
        {
            int batch = BatchFor(shard, read: false);
            _round.AddPart(batch, _round.Batch(batch).AddCall(arguments, writes, _round.Protocol));
            _round.ArgumentBytes += bytes;
        }

        _round.EndSame(needsAll);
        return true;
    }

    /// <summary>The database's first shard, or that of a transaction's keys. Invalidates the result of <see cref="KeysOf"/>.</summary>
    private int KeylessShard()
    {
        if (OnlyShard is not null || !_collecting) return Map.ShardOf(Database, slot: 0);
        if (_collectedShard != None) return _collectedShard;
        for (int i = 0; i < Transaction!.Count; i++)
        {
            if (KeysOf(Transaction.SpecOf(i), Transaction.ArgumentsOf(i)) is [var key, ..])
                return ShardOf(QueuedDatabase(Transaction, i), Transaction.ArgumentsOf(i)[key]);
        }

        return Transaction.Watches is [var watched, ..] ? ShardOf(watched.Database, watched.Key) : Map.ShardOf(Database, slot: 0);
    }
}
