using System.Collections.Immutable;
using Cluster.Commands.Journals;
using Cluster.Commands.Json;
using Cluster.Commands.Protocol;
using Cluster.Commands.Requests;
using Cluster.Commands.Streams;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Turns commands on keys into entries of batches. A record belongs to one shard, so a command on several keys is either split by shard
/// (C2), or needs all its keys in one.
/// </summary>
internal sealed class KeyRouter(CommandRouter router)
{
    /// <summary>As many as a client's transaction may have commands. A much larger record could cause an election.</summary>
    private const int AtomicKeysMax = 64 * 1024;

    /// <summary>The first command of each transaction. With a data command in it, a shard may use a worker (C19).</summary>
    private static readonly ArgumentList Opening = OnEmptyKey("TYPE"u8);

    /// <summary>The same command in a client's transaction, where its key counts as any other.</summary>
    private static readonly ArgumentList NoOpening = OnEmptyKey("type"u8);

    private Dictionary<int, CommandBatch>? _keysByShard;

    private ReplyRound Round => router.Round;

    /// <summary>An older leader would refuse the option.</summary>
    private bool ShowsAllStreamFields =>
        ClientLibraries.ExpectsAllStreamFields(router.Session) && router.Services.Topology.Features.Allows(Feature.StreamOptions);

    /// <summary>
    /// Sends a string or expiry command in the parsed form that every release reads. That form has no room for a condition on the value,
    /// so such a SET travels as it was typed. The shard runs both in <see cref="KeyRequests"/>.
    /// </summary>
    public void Request(in KeyRequest request, DataCommand command, CommandArguments arguments)
    {
        var (kind, keys) = ((CommandKind)request.Action, command.Keys);
        if (request.Error is not null) router.Fail(request.Error);
        else if (request.Condition.IsPresent) Call(command, arguments);
        else if (keys.Step > 1) SetMany(keys, arguments);
        else if (!keys.IsSingle) PerKey(kind, (CommandFlags)request.Options, arguments);
        else if (router.TryBatchFor(request.Key, !Command.Writes(kind), out int batch))
        {
            Round.ArgumentBytes += request.Key.Length + request.Value.Length;
            int index = Round.Batch(batch).Arguments.AddRequest(request);
            if (request.RepliesWithInteger) Round.Plan.AddOkAsInteger(batch, index);
            else Round.Plan.AddSingle(batch, index);
        }
    }

    /// <summary>Sends a data command to the shard of its keys. Without keys it goes to the first shard, or to its transaction's.</summary>
    public void Call(DataCommand command, CommandArguments arguments)
    {
        if (command.Group == CommandGroup.Journal && router.Database != 0)
        {
            router.Fail("ERR the journal is reached only through database 0"u8);
            return;
        }

        if (router.IsCollecting && CommandHome.OpensCount(arguments)) arguments = NoOpening.Arguments;
        if (command == StreamInfoCommand.Command && ShowsAllStreamFields) arguments = StreamInfoCommand.WithAllFields(arguments);
        var keys = router.KeysOf(command, arguments);
        if (!AreOfOneShard(keys, arguments))
        {
            FailParted(keys, arguments);
            return;
        }

        bool mayBeParted = keys.Count > 1 || command.Group is CommandGroup.Scripting or CommandGroup.Generic;
        // The report names the client by its session, which only a write has.
        var flags = router.TracksScript(command) ? CommandFlags.ReportsReads : CommandFlags.None;
        bool writes = command.IsWrite || flags != CommandFlags.None;
        int index;
        if (keys.Count == 0) index = router.BatchFor(CommandHome.OfSwap(command, arguments, router.Map) ?? KeylessShard(), !writes);
        else if (!router.TryBatchFor(arguments[keys[0]], !writes, out index)) return;
        var batch = Round.Batch(index);
        int before = batch.ArgumentBytes;
        bool isJudged = command.Group is CommandGroup.Scripting or CommandGroup.Import || JournalCommands.FindsKeys(command);
        var caller = isJudged ? router.User.Restrictions : null;
        // A blocked command may outlast the start of a move.
        if (mayBeParted) NameClient(batch, withText: router.Map.IsMoving || command.HasAny(CommandTraits.Blocking), caller is not null);
        Round.Plan.AddSingle(index, batch.Arguments.AddCall(arguments, writes, Round.Protocol, flags, caller));
        Round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    /// <summary>JSON.MGET is one read if its keys have one hash slot, or the database is whole. Otherwise each key is read alone.</summary>
    public void GetDocuments(CommandArguments arguments)
    {
        int last = arguments.Count - 1, slot = HashSlot.Of(arguments[1]);
        bool isSpread = false;
        for (int i = 2; i < last; i++) isSpread |= HashSlot.Of(arguments[i]) != slot;
        if (!isSpread || router.IsCollecting || router.OnlyShard is not null) Call(JsonCommands.GetMany, arguments);
        else if (PathParser.Parse(arguments[last], out _) is { } error) router.Fail(error);
        else if ((long)last * arguments[last].Length > RespLimits.CommandBytesMax)
            router.Fail("ERR the path is too long for so many keys"u8);
        else if (!router.RedirectedAll(arguments.Take(last), read: true)) GetEachDocument(arguments);
    }

    /// <summary>While a transaction is collected, sends a command on all keys to the only shard. Returns false at other times.</summary>
    public bool TryCollect(DataCommand command, CommandArguments arguments)
    {
        if (router.IsCollecting) Call(command, arguments);
        return router.IsCollecting;
    }

    /// <summary>Sends a data command without keys to those shards (C2). Returns false if it was answered with an error.</summary>
    /// <param name="needsAll">Whether it fails if any shard fails. Otherwise one success is the reply.</param>
    public bool CallShards(ImmutableArray<int> shards, CommandArguments arguments, bool writes, bool needsAll)
    {
        long bytes = 0;
        for (int i = 0; i < arguments.Count; i++) bytes += arguments[i].Length + RespLimits.KeyOverheadBytes;
        if (router.IsCollecting || bytes * shards.Length > 4L * RespLimits.CommandBytesMax)
        {
            router.FailWhole(router.IsCollecting ? "ERR Command not allowed inside a transaction"
                : "ERR the command is too large to go to every shard: its copies have at most 480 MiB together");
            return false;
        }

        Round.Plan.BeginParts();
        foreach (int shard in shards)
        {
            int batch = router.BatchFor(shard, read: false);
            Round.Plan.AddPart(batch, Round.Batch(batch).Arguments.AddCall(arguments, writes, Round.Protocol));
            Round.ArgumentBytes += bytes;
        }

        Round.Plan.EndSame(needsAll);
        return true;
    }

    /// <summary>For a leader that may object to a move because of this batch, or deny a call of its script.</summary>
    public void NameClient(CommandBatch batch, bool withText, bool mayBeDenied)
    {
        if ((withText || mayBeDenied) && !router.IsCollecting)
            batch.Client = new ClientLabel(router.Services.NodeId, router.Session.Id, withText ? router.Session.Description : null);
    }

    public bool AreOfOneShard(List<int> keys, CommandArguments arguments)
    {
        for (int i = 1, shard = keys.Count > 1 ? router.ShardOf(arguments[keys[0]]) : 0; i < keys.Count; i++)
            if (router.ShardOf(arguments[keys[i]]) != shard) return false;
        return true;
    }

    private static ArgumentList OnEmptyKey(ReadOnlySpan<byte> name)
    {
        var command = new ArgumentList();
        command.Add(name);
        command.Add(default);
        return command;
    }

    /// <summary>The values of Get make an array. Other replies are added up.</summary>
    private void PerKey(CommandKind kind, CommandFlags options, CommandArguments arguments)
    {
        bool read = !Command.Writes(kind);
        if (router.RedirectedAll(arguments, read)) return;
        if (kind != CommandKind.Get && arguments.Count > 2 && !router.IsCollecting && !(read && router.Session.ReadOnly))
        {
            CountAtomically(kind, options, arguments);
            return;
        }

        Round.Plan.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            var key = arguments[i];
            int shard = router.ShardOf(key), batch = read ? router.JoinedBatch(shard) : CommandRouter.None;
            var flags = options | (batch == CommandRouter.None ? 0 : CommandFlags.Joined);
            if (batch == CommandRouter.None) batch = router.BatchFor(shard, read);
            Round.ArgumentBytes += key.Length + RespLimits.KeyOverheadBytes;
            var target = Round.Batch(batch);
            target.OwnerTag = Round.Commands + 1;
            Round.Plan.AddPart(batch, target.Add(kind, key, flags: flags));
        }

        if (kind == CommandKind.Get) Round.Plan.EndArray();
        else Round.Plan.EndSum();
    }

    private void GetEachDocument(CommandArguments arguments)
    {
        var (one, last) = (new ArgumentList(), arguments.Count - 1);
        Round.Plan.BeginParts();
        for (int i = 1; i < last; i++)
        {
            one.Clear();
            one.Add(JsonCommands.GetOneOfMany.NameBytes);
            one.Add(arguments[i]);
            one.Add(arguments[last]);
            int batch = router.BatchFor(router.ShardOf(arguments[i]), read: true);
            Round.Plan.AddPart(batch, Round.Batch(batch).Arguments.AddCall(one.Arguments, writes: false, Round.Protocol));
            Round.ArgumentBytes += arguments[i].Length + arguments[last].Length + RespLimits.KeyOverheadBytes;
        }

        Round.Plan.EndArray();
    }

    /// <summary>MSET is one atomic record, so all keys must be in one shard.</summary>
    private void SetMany(KeyPositions keys, CommandArguments arguments)
    {
        if (!AreOfOneShard(keys.Find(arguments, router.KeyIndexes), arguments))
        {
            FailParted(router.KeyIndexes, arguments);
            return;
        }

        if (!router.TryBatchFor(arguments[1], read: false, out int index)) return;
        var batch = Round.Batch(index);
        int before = batch.ArgumentBytes;
        NameClient(batch, withText: router.Map.IsMoving, mayBeDenied: false);
        Round.Plan.AddSingle(index, batch.Arguments.AddSetMany());
        for (int i = 1; i < arguments.Count; i += 2) batch.Arguments.AddPair(arguments[i], arguments[i + 1]);
        Round.ArgumentBytes += batch.ArgumentBytes - before;
    }

    /// <summary>
    /// DEL, UNLINK, EXISTS and TOUCH. A batch can be split or held between two commands, and another client could then see half of it.
    /// So the keys of a shard form a transaction.
    /// </summary>
    private void CountAtomically(CommandKind kind, CommandFlags options, CommandArguments arguments)
    {
        var groups = _keysByShard ??= [];
        Round.Plan.BeginParts();
        for (int i = 1; i < arguments.Count; i++)
        {
            int shard = router.ShardOf(arguments[i]);
            if (!groups.TryGetValue(shard, out var keys))
                (groups[shard] = keys = CommandBatch.Rent()).Arguments.AddCall(Opening.Arguments, writes: false, protocol: 2);
            keys.Database = router.Database;
            Round.ArgumentBytes += arguments[i].Length + RespLimits.KeyOverheadBytes;
            if (keys.Add(kind, arguments[i], flags: options) < AtomicKeysMax) continue;
            groups.Remove(shard);
            AddGroup(kind, shard, keys);

            // The next group could be deferred, and resuming a batch frees its earlier replies.
            router.EndBatchOf(shard);
        }

        foreach (var (shard, keys) in groups) AddGroup(kind, shard, keys);
        groups.Clear();
        Round.Plan.EndSum();
    }

    private void AddGroup(CommandKind kind, int shard, CommandBatch keys)
    {
        bool writes = Command.Writes(kind), isSingle = keys.Count == 2;
        int index = router.BatchFor(shard, !writes);
        var batch = Round.Batch(index);
        Round.Plan.AddPart(
            index, isSingle ? batch.Add(kind, keys.Key(1), flags: keys[1].Flags) : batch.Arguments.BeginTransaction(watches: 0, writes));
        if (!isSingle) batch.Arguments.EndTransaction(keys);
        keys.Release();
    }

    private void FailParted(List<int> keys, CommandArguments arguments)
    {
        router.FailWhole(CommandRouter.CrossShard);
        if (router.IsCollecting || CommandTable.Find(arguments[0]) is not { Group: not (CommandGroup.Journal or CommandGroup.Import) } spec)
            return;
        if (router.Services.Statistics.CrossShard.Count(spec.Name, router.Map) is not { } wanted) return;
        List<SampleKey> all = [];
        foreach (int key in keys) all.Add(new SampleKey(router.Database, arguments[key].ToArray()));
        wanted(router.Session, SampleKey.Choose(all, router.Map));
    }

    /// <summary>
    /// The database's first shard, or that of a transaction's keys. Invalidates the result of <see cref="CommandRouter.KeysOf"/>.
    /// </summary>
    private int KeylessShard()
    {
        if (router.OnlyShard is not null || !router.IsCollecting) return router.Map.ShardOf(router.Database, slot: 0);
        if (router.CollectedShard is { } shard) return shard;
        for (int i = 0; i < router.Transaction!.Count; i++)
        {
            if (router.KeysOf(router.Transaction.SpecOf(i), router.Transaction.ArgumentsOf(i)) is [var key, ..])
                return router.ShardOf(router.Transaction.DatabaseOf(i), router.Transaction.ArgumentsOf(i)[key]);
        }

        return router.Transaction.Watches is [var watched, ..] ? router.ShardOf(watched.Database, watched.Key)
            : router.Map.ShardOf(router.Database, slot: 0);
    }
}
