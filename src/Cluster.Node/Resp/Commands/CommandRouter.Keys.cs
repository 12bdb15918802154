using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Node.Resp;

// Commands on keys become entries of batches. A multi-key command is either split by shard (C2) or needs all its keys in one.
internal sealed partial class CommandRouter : ICommandSink
{
    private List<int> _keys = [];

    public static ReadOnlySpan<byte> CrossShard =>
        "CROSSSLOT Keys in request don't belong to the same shard: give them a common {tag}, or use cluster.shards = 1"u8;

    /// <summary>The indexes of the command's keys. Valid until the next call.</summary>
    public List<int> KeysOf(CommandInfo command, CommandArguments arguments)
    {
        if (_keys.Capacity > 1024 && arguments.Count < 1024) _keys = [];
        return command.Keys.Find(arguments, _keys);
    }

    /// <summary>Replies with an error and returns false while older nodes may be part of the cluster.</summary>
    public bool TryLevel(int level)
    {
        if (services.Topology.Level >= level) return true;
        Fail($"ERR this command needs feature level {level}: upgrade all nodes and run `cluster level raise`");
        return false;
    }

    /// <summary>Sends a data command to the shard of its keys. Without keys it goes to the first shard, or to its transaction's.</summary>
    public void Call(DataCommand command, CommandArguments arguments)
    {
        if (!TryLevel(FeatureLevels.Collections)) return;
        var keys = KeysOf(command, arguments);
        if (!AreOfOneShard(keys, arguments))
        {
            Fail(CrossShard);
            return;
        }

        // The report names the client by its session, which only a write has.
        var flags = TracksScript(command) ? CommandFlags.ReportsReads : CommandFlags.None;
        bool writes = command.IsWrite || flags != CommandFlags.None;
        int index;
        if (keys.Count == 0) index = BatchFor(KeylessShard(), !writes);
        else if (!TryBatchFor(arguments[keys[0]], !writes, out index)) return;
        var batch = _round.Batch(index);
        int before = batch.ArgumentBytes;
        var caller = command.Group == CommandGroup.Scripting ? session.User.Restrictions : null;
        _round.AddSingle(index, batch.AddCall(arguments, writes, _round.Protocol, flags, caller));
        _round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    /// <summary>While a transaction is collected, sends a command on all keys to the only shard. Returns false at other times.</summary>
    public bool TryCollect(DataCommand command, CommandArguments arguments)
    {
        if (_collecting) Call(command, arguments);
        return _collecting;
    }

    public void Single(CommandKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        if (!TryBatchFor(key, !Command.Writes(kind), out int batch)) return;
        _round.ArgumentBytes += key.Length + value.Length;
        _round.AddSingle(batch, _round.Batch(batch).Add(kind, key, value, flags));
    }

    public void SingleWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        if (!TryBatchFor(key, !Command.Writes(kind), out int batch)) return;
        _round.ArgumentBytes += key.Length + value.Length;
        _round.AddSingle(batch, _round.Batch(batch).AddWithNumber(kind, key, number, value, flags));
    }

    public void SetIfAbsent(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!TryBatchFor(key, read: false, out int batch)) return;
        _round.ArgumentBytes += key.Length + value.Length;
        _round.AddOkAsInteger(batch, _round.Batch(batch).Add(CommandKind.Set, key, value, CommandFlags.IfAbsent));
    }

    public void PerKey(CommandKind kind, CommandArguments arguments)
    {
        bool read = !Command.Writes(kind);
        if (RedirectedAll(arguments, read)) return;
        if (kind != CommandKind.Get && arguments.Count > 2 && !_collecting && !(read && session.ReadOnly)
            && services.Topology.Level >= FeatureLevels.Collections)
        {
            CountAtomically(kind, arguments);
            return;
        }

        _round.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            var key = arguments[i];
            int batch = BatchFor(ShardOf(key), read);
            _round.ArgumentBytes += key.Length + RespLimits.KeyOverheadBytes;
            // The tag names the client's command that added a key to the batch last.
            var target = _round.Batch(batch);
            var flags = kind != CommandKind.Get ? CommandFlags.None
                : target.OwnerTag == _round.Commands + 1 ? CommandFlags.AnyType | CommandFlags.Joined
                : CommandFlags.AnyType;
            target.OwnerTag = _round.Commands + 1;
            _round.AddPart(batch, target.Add(kind, key, flags: flags));
        }

        if (kind == CommandKind.Get) _round.EndArray();
        else _round.EndSum();
    }

    /// <summary>MSET is one atomic record, so all keys must be in one shard.</summary>
    public void SetMany(CommandArguments arguments)
    {
        int shard = ShardOf(arguments[1]);
        for (int i = 3; i < arguments.Count; i += 2)
        {
            if (ShardOf(arguments[i]) == shard) continue;
            Fail(CrossShard);
            return;
        }

        if (!TryBatchFor(arguments[1], read: false, out int index)) return;
        var batch = _round.Batch(index);
        int before = batch.ArgumentBytes;
        _round.AddSingle(index, batch.AddSetMany());
        for (int i = 1; i < arguments.Count; i += 2) batch.AddPair(arguments[i], arguments[i + 1]);
        _round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    private bool IsOneShardEnough(CommandSpec spec) => (spec.Traits & CommandTraits.AllShards) == 0
        || (Backend!.Router.Shards == 1 && services.Topology.Level >= FeatureLevels.Collections);

    private bool AreOfOneShard(List<int> keys, CommandArguments arguments)
    {
        for (int i = 1, shard = keys.Count > 1 ? ShardOf(arguments[keys[0]]) : 0; i < keys.Count; i++)
            if (ShardOf(arguments[keys[i]]) != shard) return false;
        return true;
    }

    private bool NamesReservedKey(CommandSpec spec, CommandArguments arguments)
    {
        if (spec.Keys.IsSingle) return Command.IsReserved(arguments[1]);
        foreach (int key in KeysOf(spec, arguments))
            if (Command.IsReserved(arguments[key])) return true;
        return false;
    }
}
