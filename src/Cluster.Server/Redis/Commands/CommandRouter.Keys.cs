using Cluster.Commands.Journals;
using Cluster.Commands.Requests;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Redis.Commands;

// Commands on keys become entries of batches. A multi-key command is either split by shard (C2) or needs all its keys in one.
internal sealed partial class CommandRouter
{
    private List<int> _keys = [];

    public const string CrossShard =
        "CROSSSLOT Keys in request don't belong to the same shard: give them a common {tag}, or see cluster reshard --standalone";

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
        bool isOwn = command.Group is CommandGroup.Journal or CommandGroup.Import;
        if (!TryLevel(isOwn ? FeatureLevels.PeerRequests : FeatureLevels.Collections)) return;
        if (JournalCommands.NeedsLevel8(command) && !TryLevel(FeatureLevels.ClusterState)) return;
        if (command.Group == CommandGroup.Journal && Database != 0)
        {
            Fail("ERR the journal is reached only through database 0"u8);
            return;
        }

        var keys = KeysOf(command, arguments);
        if (!AreOfOneShard(keys, arguments))
        {
            FailParted(keys, arguments);
            return;
        }

        bool mayBeParted = keys.Count > 1 || command.Group is CommandGroup.Scripting or CommandGroup.Generic;
        // The report names the client by its session, which only a write has.
        var flags = TracksScript(command) ? CommandFlags.ReportsReads : CommandFlags.None;
        bool writes = command.IsWrite || flags != CommandFlags.None;
        int index;
        if (keys.Count == 0) index = BatchFor(KeylessShard(), !writes);
        else if (!TryBatchFor(arguments[keys[0]], !writes, out index)) return;
        var batch = _round.Batch(index);
        int before = batch.ArgumentBytes;
        var user = _collecting ? _collectedUser : session.User;
        bool isJudged = command.Group is CommandGroup.Scripting or CommandGroup.Import || JournalCommands.FindsKeys(command);
        var caller = isJudged ? user.Restrictions : null;
        // A blocked command may outlast the start of a move.
        if (mayBeParted) NameClient(batch, withText: Map.IsMoving || command.HasAny(CommandTraits.Blocking), caller is not null);
        _round.AddSingle(index, batch.AddCall(arguments, writes, _round.Protocol, flags, caller));
        _round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    /// <summary>For a leader that may object to a move because of this batch, or deny a call of its script.</summary>
    public void NameClient(CommandBatch batch, bool withText, bool mayBeDenied)
    {
        if ((withText || mayBeDenied) && !_collecting && services.Topology.Level >= FeatureLevels.ClusterState)
            batch.Client = new ClientLabel(services.NodeId, session.Id, withText ? session.Description : null);
    }

    /// <summary>While a transaction is collected, sends a command on all keys to the only shard. Returns false at other times.</summary>
    public bool TryCollect(DataCommand command, CommandArguments arguments)
    {
        if (_collecting) Call(command, arguments);
        return _collecting;
    }

    /// <summary>Sends a command in its parsed form.</summary>
    public void Request(in KeyRequest request, DataCommand command, CommandArguments arguments)
    {
        var (kind, keys) = ((CommandKind)request.Action, command.Keys);
        if (request.Error is not null) Fail(request.Error);
        else if (request.Condition.IsPresent) Call(command, arguments);
        else if (keys.Step > 1) SetMany(keys, arguments);
        else if (!keys.IsSingle) PerKey(kind, (CommandFlags)request.Options, arguments);
        else if (TryBatchFor(request.Key, !Command.Writes(kind), out int batch))
        {
            _round.ArgumentBytes += request.Key.Length + request.Value.Length;
            int index = _round.Batch(batch).AddRequest(request);
            if (request.RepliesWithInteger) _round.AddOkAsInteger(batch, index);
            else _round.AddSingle(batch, index);
        }
    }

    /// <summary>The values of Get make an array. Other replies are added up.</summary>
    private void PerKey(CommandKind kind, CommandFlags options, CommandArguments arguments)
    {
        bool read = !Command.Writes(kind);
        if (RedirectedAll(arguments, read)) return;
        if (kind != CommandKind.Get && arguments.Count > 2 && !_collecting && !(read && session.ReadOnly)
            && services.Topology.Level >= FeatureLevels.Collections)
        {
            CountAtomically(kind, options, arguments);
            return;
        }

        _round.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            var key = arguments[i];
            int shard = ShardOf(key), batch = read ? JoinedBatch(shard) : None;
            var flags = options | (batch == None ? 0 : CommandFlags.Joined);
            if (batch == None) batch = BatchFor(shard, read);
            _round.ArgumentBytes += key.Length + RespLimits.KeyOverheadBytes;
            var target = _round.Batch(batch);
            target.OwnerTag = _round.Commands + 1;
            _round.AddPart(batch, target.Add(kind, key, flags: flags));
        }

        if (kind == CommandKind.Get) _round.EndArray();
        else _round.EndSum();
    }

    /// <summary>MSET is one atomic record, so all keys must be in one shard.</summary>
    private void SetMany(KeyPositions keys, CommandArguments arguments)
    {
        if (!AreOfOneShard(keys.Find(arguments, _keys), arguments))
        {
            FailParted(_keys, arguments);
            return;
        }

        if (!TryBatchFor(arguments[1], read: false, out int index)) return;
        var batch = _round.Batch(index);
        int before = batch.ArgumentBytes;
        NameClient(batch, withText: Map.IsMoving, mayBeDenied: false);
        _round.AddSingle(index, batch.AddSetMany());
        for (int i = 1; i < arguments.Count; i += 2) batch.AddPair(arguments[i], arguments[i + 1]);
        _round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    /// <summary>
    /// The batch that has the current command's earlier keys of the shard, which its tag shows. The others must join them however full it
    /// is, or another client's write could fall between them. Reads take no room in a session.
    /// </summary>
    private int JoinedBatch(int shard)
    {
        if (_collecting) return None;
        foreach (int batch in _batchOf.AsSpan(Entry(shard, readOnly: false), 2))
            if (batch != None && _round.Batch(batch).OwnerTag == _round.Commands + 1) return batch;
        return None;
    }

    private void FailParted(List<int> keys, CommandArguments arguments)
    {
        FailWhole(CrossShard);
        if (_collecting || CommandTable.Find(arguments[0]) is not { Group: not (CommandGroup.Journal or CommandGroup.Import) } spec) return;
        if (services.CrossShard.Count(spec.Name, Map) is not { } wanted) return;
        List<SampleKey> all = [];
        foreach (int key in keys) all.Add(new SampleKey(Database, arguments[key].ToArray()));
        wanted(session, SampleKey.Choose(all, Map));
    }

    private bool IsOneShardEnough(CommandSpec spec) => (spec.Traits & CommandTraits.AllShards) == 0
        || ((Map.Serving.Length == 1 || (OnlyShard is not null && spec.Name != "flushall"))
            && services.Topology.Level >= FeatureLevels.Collections);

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
