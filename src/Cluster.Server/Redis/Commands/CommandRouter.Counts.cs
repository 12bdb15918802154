namespace Cluster.Server.Redis.Commands;

// DEL, UNLINK, EXISTS and TOUCH of several keys. A batch can be split or held between two commands, so a shard's keys form a transaction.
internal sealed partial class CommandRouter
{
    /// <summary>As many as a client's transaction may have commands. A much larger record could cause an election.</summary>
    private const int AtomicKeysMax = 64 * 1024;

    /// <summary>The first command of each transaction. With a data command in it, a shard may use a worker (C19).</summary>
    private static readonly ArgumentList Opening = NewOpening();

    private Dictionary<int, CommandBatch>? _keysByShard;

    private static ArgumentList NewOpening()
    {
        var opening = new ArgumentList();
        opening.Add("TYPE"u8);
        opening.Add(default);
        return opening;
    }

    private void CountAtomically(CommandKind kind, CommandFlags options, CommandArguments arguments)
    {
        var groups = _keysByShard ??= [];
        _round.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            int shard = ShardOf(arguments[i]);
            if (!groups.TryGetValue(shard, out var keys))
                (groups[shard] = keys = CommandBatch.Rent()).AddCall(Opening.Arguments, writes: false, protocol: 2);
            keys.Database = Database;
            _round.ArgumentBytes += arguments[i].Length + RespLimits.KeyOverheadBytes;
            if (keys.Add(kind, arguments[i], flags: options) < AtomicKeysMax) continue;
            groups.Remove(shard);
            AddGroup(kind, shard, keys);

            // The next group could be deferred, and resuming a batch frees its earlier replies.
            _batchOf[Entry(shard, readOnly: false)] = None;
        }

        foreach (var (shard, keys) in groups) AddGroup(kind, shard, keys);
        groups.Clear();
        _round.EndSum();
    }

    private void AddGroup(CommandKind kind, int shard, CommandBatch keys)
    {
        bool writes = Command.Writes(kind), isSingle = keys.Count == 2;
        int index = BatchFor(shard, !writes);
        var batch = _round.Batch(index);
        _round.AddPart(index, isSingle ? batch.Add(kind, keys.Key(1), flags: keys[1].Flags) : batch.BeginTransaction(watches: 0, writes));
        if (!isSingle) batch.EndTransaction(keys);
        keys.Release();
    }
}
