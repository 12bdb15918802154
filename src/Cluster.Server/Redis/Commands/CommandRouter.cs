using Cluster.Commands.Collections;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Backend;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Routes a connection's commands. Each gets an immediate reply or entries in the round's batches. There is one batch per shard, plus one
/// for READONLY reads.
/// </summary>
internal sealed class CommandRouter(RespServices services, ClientSession session)
{
    public const int None = -1;

    /// <summary>
    /// A batch is one write of the connection's session. Its replies must fit in a session entry, and a connection may have at most 64
    /// outstanding batches per shard over all its rounds (R11).
    /// </summary>
    private const int BatchCommandsMax = 128;

    public const string CrossShard =
        "CROSSSLOT Keys in request don't belong to the same shard: give them a common {tag}, or see cluster reshard --standalone";

    // Batch of the current round by 2 × shard + (READONLY read ? 1 : 0); back to None when the round ends.
    private int[] _batchOf = [];

    private ReplyRound _round = null!;

    // Set while a transaction's commands are collected. Its shard is None before the first key.
    private bool _collecting;
    private int _collectedShard;
    private string? _collectedRefusal;

    private List<int> _keys = [];
    private NamedWrite _named;
    private int _namedBatch = None;
    private (int Database, int Slot) _namedKey;

    public RespServices Services => services;

    public ClientSession Session => session;

    public ReplyRound Round => _round;

    public KeyRouter Keys => field ??= new(this);

    public CommandOrder Order => field ??= new(this);

    /// <summary>Other threads use it, so it is made only once.</summary>
    public ClientWaits Waits => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>The queued commands of a transaction are being routed.</summary>
    public bool IsCollecting => _collecting;

    /// <summary>The shard of the transaction that is being routed. Null before its first key.</summary>
    public int? CollectedShard => _collectedShard == None ? null : _collectedShard;

    /// <summary>The user that the current command runs as.</summary>
    public User User => session.User;

    /// <summary>The list that <see cref="KeysOf"/> fills. All parts of the router share it, so that a command allocates none.</summary>
    public List<int> KeyIndexes => _keys;

    /// <summary>Null until the connection's first MULTI or WATCH.</summary>
    public ClientTransaction? Transaction { get; set; }

    /// <summary>The shards as they were when the round began: one round never mixes two views.</summary>
    public RespBackend? Backend { get; private set; } = services.Backend;

    /// <summary>It changes only while nothing is in flight, so that no command overtakes one that a sealed shard sends back.</summary>
    public ShardMap Map { get; private set; } = services.Backend?.Router.Map!;

    /// <summary>That of the current command. In a transaction it follows the queued SELECTs.</summary>
    public int Database { get; private set; }

    /// <summary>The shard that has the whole database, or null.</summary>
    public int? OnlyShard => Map.OnlyShardOf(Database);

    /// <summary>A postponed SLOWLOG RESET keeps the entries from here on, such as those of clients that its transaction woke.</summary>
    public long SlowLogEnd { get; init; } = long.MaxValue;

    /// <summary>Whether CLUSTER SESSION named the current command.</summary>
    public bool IsNamed => _named.IsPresent;

    /// <summary>In RESP2 a subscriber cannot tell replies from messages, so it may send only a few commands.</summary>
    public bool IsInSubscriberMode => session.Protocol == 2 && session.Connection is { IsSubscribed: true };

    private CommandAdmission Admission => new(this);

    /// <summary>A client that lists keys node by node needs a current slot map, and most refresh theirs only after MOVED.</summary>
    /// <remarks>The slot map describes only database 0.</remarks>
    private bool Redirects =>
        Database == 0 && !session.IsNeverRedirected && (services.Options.Routing == Routing.Redirect || session.IsNamedPerNode)
        && services.Identity == Identity.Cluster;

    public void Begin(ReplyRound round)
    {
        _round = round;
        Backend = services.Backend;
        if (!services.Access.ReviewSignIn(session)) Backend = null;
        FollowMap();
        int entries = Backend is null ? 0 : 2 * Map.Shards.Length;
        if (_batchOf.Length == entries) return;
        _batchOf = new int[entries];
        Array.Fill(_batchOf, None);
    }

    public void End()
    {
        for (int i = 0; i < _round.Batches; i++)
            if (_round.ShardOf(i) != ShardId.Meta) _batchOf[Entry(_round.ShardOf(i), _round.Batch(i).ReadOnly)] = None;
    }

    /// <param name="spec">Null if the command is unknown.</param>
    public void Execute(CommandSpec? spec, CommandArguments arguments)
    {
        var named = spec?.Resolve(arguments);
        var open = Transaction is { IsOpen: true } ? Transaction : null;
        Database = open?.Database ?? session.Database;
        session.LastCommand = named?.Number ?? -1;
        if (spec is { Arity: 2 } && arguments.Count == 3 && Admission.TryAnswerHttp(arguments)) return;
        if (Admission.Admits(spec, named, arguments, isQueued: open is not null))
        {
            if (open is null || (spec.Traits & CommandTraits.EndsQueueing) != 0)
            {
                Run(spec, named, arguments);
                return;
            }

            if (TryQueue(open, spec, named, arguments)) return;
        }

        if (spec is not null) session.Counts[named ?? spec].Rejected++;
        session.LacksDatabase |= ConnectionCommands.DatabaseOf(arguments) is { } refused && refused != session.Database;
        EndCachingChoice(spec);
        if (open is { IsOpen: true }) open.IsBroken = true;
        else if (spec is { IsWrite: true }) session.NextWrite = default; // or the write after it would be taken for a retry
    }

    /// <summary>
    /// Runs the queued commands' handlers into a nested round. Returns the error for EXEC if they need several shards.
    /// <paramref name="shard"/> is -1 if there is no key.
    /// </summary>
    public string? Collect(ClientTransaction transaction, ReplyRound commands, out int shard)
    {
        var round = _round;
        _round = commands;
        _collecting = true;
        _collectedShard = None;
        _collectedRefusal = null;
        bool lacksDatabase = session.LacksDatabase, postpones = false;
        try
        {
            for (int i = 0; i < transaction.Count && commands.Plan.LocalLength <= ClientTransaction.BytesMax; i++)
            {
                var spec = transaction.SpecOf(i);
                var arguments = transaction.ArgumentsOf(i);
                Database = transaction.DatabaseOf(i);
                if (!Admission.Permits(session.User, spec, arguments, Database)) continue;
                var named = spec.Resolve(arguments)!;
                if (named.IsAudited) services.Audit.Command(session, named, arguments);
                if (ConnectionCommands.DatabaseOf(arguments) is { } database) lacksDatabase = database >= services.Node.Databases;
                if (lacksDatabase && named.NeedsDatabase) Admission.FailWithoutDatabase(spec);
                else if (Backend is not null && PostponedCommands.Includes(spec, named, ref postpones))
                    PostponedCommands.Add(this, i);
                else spec.Handler(this, arguments);
                Observe(spec, arguments);
            }

            if (postpones) round.SealForStreaming();
        }
        finally
        {
            (_collecting, Database) = (false, 0); // The commands inside have their own.
            _round = round;
        }

        shard = _collectedShard;
        return _collectedRefusal;
    }

    /// <summary>Runs one of <see cref="PostponedCommands"/>. For a router that does nothing else.</summary>
    public void RunPostponed(CommandArguments arguments, ref RespOutput output)
    {
        (_round, Backend, _collecting) = (ReplyRound.RentNested(output.Protocol), services.Backend, true);
        FollowMap();
        var spec = CommandTable.Find(arguments[0])!;
        if (Admission.Permits(session.User, spec, arguments, session.Database)) spec.Handler(this, arguments);
        _round.Writer.WriteAll(ref output);
        _round.ReturnNested();
        EndCachingChoice(null);
    }

    public void Fail(string error)
    {
        int from = _round.Plan.LocalLength;
        var output = _round.Plan.BeginLocal();
        output.Error(error);
        output.Flush();
        _round.Plan.EndLocal(from);
    }

    public void Fail(ReadOnlySpan<byte> error)
    {
        int from = _round.Plan.LocalLength;
        var output = _round.Plan.BeginLocal();
        output.Error(error);
        output.Flush();
        _round.Plan.EndLocal(from);
    }

    /// <summary>For a command that needs several shards. One Redis would run it, so its transaction must not run without it.</summary>
    public void FailWhole(string error)
    {
        if (_collecting) _collectedRefusal ??= error;
        Fail(error);
    }

    public void Ok() => Local("+OK\r\n"u8);

    /// <summary>Adds an immediate, RESP-encoded reply.</summary>
    public void Local(ReadOnlySpan<byte> resp)
    {
        int from = _round.Plan.LocalLength;
        var output = _round.Plan.BeginLocal();
        output.Raw(resp);
        output.Flush();
        _round.Plan.EndLocal(from);
    }

    public void Answer(LocalHandler handler, CommandArguments arguments)
    {
        int from = _round.Plan.LocalLength;
        var output = _round.Plan.BeginLocal();
        handler(ref output, this, arguments);
        output.Flush();
        _round.Plan.EndLocal(from);
    }

    public int ShardOf(ReadOnlySpan<byte> key) => ShardOf(Database, key);

    public int ShardOf(int database, ReadOnlySpan<byte> key)
    {
        if (IsNamed) _namedKey = (database, HashSlot.Of(key));
        return Map.ShardOf(database, key);
    }

    /// <summary>Index of the round's batch for the shard; a read of a READONLY connection has its own.</summary>
    public int BatchFor(int shard, bool read)
    {
        int batch = FindBatch(shard, read);
        _round.Batch(batch).Database = Database;
        return batch;
    }

    /// <summary>The shard's next command begins a new batch.</summary>
    public void EndBatchOf(int shard) => _batchOf[Entry(shard, readOnly: false)] = None;

    /// <summary>
    /// Whether the local replica has a valid position. While it waits for a resync, the leader serves bookmark clients instead.
    /// </summary>
    public bool KnowsItsPlace(int shard) => Backend!.Directory[shard] is { IsStale: false } cell && Serves(cell);

    /// <summary>Finds the batch for the key's shard. Returns false if the command was redirected.</summary>
    public bool TryBatchFor(ReadOnlySpan<byte> key, bool read, out int batch)
    {
        batch = None;
        if (Redirected(key, read)) return false;
        batch = BatchFor(ShardOf(key), read);
        return true;
    }

    /// <summary>The indexes of the command's keys. Valid until the next call.</summary>
    public List<int> KeysOf(CommandInfo command, CommandArguments arguments)
    {
        if (_keys.Capacity > 1024 && arguments.Count < 1024) _keys = [];
        return command.Keys.Find(arguments, _keys);
    }

    /// <summary>
    /// The batch that has the current command's earlier keys of the shard, which its tag shows. The others must join them however full it
    /// is, or another client's write could fall between them. Reads take no room in a session.
    /// </summary>
    public int JoinedBatch(int shard)
    {
        if (_collecting) return None;
        foreach (int batch in _batchOf.AsSpan(Entry(shard, readOnly: false), 2))
            if (batch != None && _round.Batch(batch).OwnerTag == _round.Commands + 1) return batch;
        return None;
    }

    /// <summary>
    /// Assigns the pending session and sequence, if any, to the current command. Shards order writes by sequence only within a session.
    /// So this write gets its own batch, starts after all earlier replies, and later commands wait for its reply.
    /// </summary>
    public void BeginNamed()
    {
        _named = session.NextWrite;
        session.NextWrite = default;
    }

    public void EndNamed()
    {
        if (!IsNamed) return;
        _named = default;
        _namedBatch = None;
        _round.SealUntilAnswered();
    }

    public void FailNamed() => Fail("CROSSSLOT nothing was applied: a session write must have keys, all in one shard"u8);

    public bool Leads(int shard) => Backend!.Directory[shard].Leadership.Leader == services.NodeId;

    /// <summary>
    /// With <see cref="Redirects"/>: answers MOVED and returns true if another node leads the key's shard. While no leader is
    /// known the command is forwarded like any other, and waits: a MOVED to a node that refuses it would send the client in a loop.
    /// </summary>
    public bool Redirected(ReadOnlySpan<byte> key, bool read)
    {
        // A transaction's keys were checked when its commands were queued.
        if (!Redirects || _collecting) return false;
        int slot = HashSlot.Of(key);
        var cell = Backend!.Directory[ShardOf(key)];
        if (read && session.ReadOnly && cell.HasLocalReplica) return false;
        if (cell.Leadership.Leader is not { } leader || leader == services.NodeId) return false;
        if (services.Topology.Current.Find(leader) is not { } node) return false;
        Fail($"MOVED {slot} {node.Resp}");
        return true;
    }

    /// <summary>For a command whose arguments are all keys. Keys of several shards have no common leader and are forwarded.</summary>
    public bool RedirectedAll(CommandArguments arguments, bool read)
    {
        if (!Redirects) return false;
        int shard = ShardOf(arguments[1]);
        for (int i = 2; i < arguments.Count; i++)
            if (ShardOf(arguments[i]) != shard) return false;
        return Redirected(arguments[1], read);
    }

    /// <summary>A transaction follows its first key. A key of another shard is not redirected: EXEC answers CROSSSLOT.</summary>
    public bool IsOfTransactionShard(ClientTransaction transaction, ReadOnlySpan<byte> key)
    {
        int shard = ShardOf(key);
        if (transaction.Watches.Count > 0) return shard == ShardOf(transaction.Watches[0].Database, transaction.Watches[0].Key);
        return !transaction.IsOpen || shard == (transaction.FirstShard ??= shard);
    }

    /// <summary>Adds a command that runs when its reply is due.</summary>
    public void Late(LateHandler handler, CommandArguments arguments) =>
        _round.Plan.AddLate(handler, new LateCall(arguments, session, services.Sentinel?.Events ?? Backend!.Router.Broker, _collecting));

    public void ChangeSubscriptions(LateHandler handler, CommandArguments arguments)
    {
        Order.NoteSubscriptionChange();
        _round.ChangesSubscriptions = !_collecting;
        Late(handler, arguments);
    }

    /// <summary>Only its shard knows what a script reads. Returns true if the shard must report that.</summary>
    public bool TracksScript(DataCommand command)
    {
        if (session.Tracker is not { TracksReads: true } tracker || command is not { Group: CommandGroup.Scripting, Keys.IsMovable: true })
            return false;
        services.Tracking.ExpectReads(tracker, IsNamed ? _named.Session : Guid.Empty);
        return true;
    }

    private int FindBatch(int shard, bool read)
    {
        if (_collecting)
        {
            if (_collectedShard == None)
            {
                _collectedShard = shard;
                _round.NewBatch(shard, readOnly: false, session.Policy);
            }

            if (shard != _collectedShard) _collectedRefusal ??= CrossShard;
            return 0;
        }

        Order.HasWrites |= !read;
        if (!read) session.Writes(shard);
        if (!read && !session.Policy.WaitsForCommit) session.WritesUnconfirmed(shard, Backend!.Directory[shard].Leadership.Term);
        if (!read && IsNamed) return NamedBatch(shard);
        // A replica could return a value whose invalidation has already been sent, or one from before a WATCH.
        bool readOnly = read && session.ReadOnly && session.Tracker is null && Transaction is not { Watches.Count: > 0 }
            && ShowsBookmark(shard)
            && (session.MaxStaleness > TimeSpan.Zero || services.Sessions.BeginReadOnly || !ClientLibraries.SendsReadOnlyUnasked(session));
        ref int batch = ref _batchOf[Entry(shard, readOnly)];
        if (batch != None && _round.Batch(batch).Count < BatchCommandsMax) return batch;
        batch = _round.NewBatch(shard, readOnly, session.Policy);
        _round.Batch(batch).Session = session.Repeatable;
        _round.Batch(batch).NoTouch = session.NoTouch;
        session.HasUsedShards = true;
        if (readOnly) _round.Batch(batch).MaxStalenessMicros = (long)session.MaxStaleness.TotalMicroseconds;
        return batch;
    }

    private void Run(CommandSpec spec, CommandSpec named, CommandArguments arguments)
    {
        session.Counts[named].Calls++;
        _round.Statistics.Executes(named, arguments);
        if (named.IsAudited) services.Audit.Command(session, named, arguments);
        if (session.NextWrite.IsPresent && (spec.Traits & CommandTraits.Write) != 0) ExecuteNamed(spec, arguments);
        else spec.Handler(this, arguments);
        Observe(spec, arguments);
        // A named write is never deferred, so it would pass a deferred read before it.
        if (session.NextWrite.IsPresent && _round.Batches > 0) _round.SealUntilAnswered();
    }

    /// <summary>False if the command is answered with an error.</summary>
    private bool TryQueue(ClientTransaction transaction, CommandSpec spec, CommandSpec named, CommandArguments arguments)
    {
        if (((spec.Traits | named.Traits) & CommandTraits.NoMulti) != 0 || !Admission.IsOneShardEnough(spec))
            Fail("ERR Command not allowed inside a transaction"u8);
        else if (KeysOf(spec, arguments) is [var key, ..] && RedirectedQueued(transaction, arguments[key])) return false;
        else if (transaction.Queue(spec, arguments, services.Node.Databases) is { } refusal) Fail(refusal);
        else
        {
            session.Counts[named].Calls++;
            Local("+QUEUED\r\n"u8);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Whether the local replica has reached the connection's bookmark. It may not have if it was re-created since, or if the leader served
    /// the wait in its place.
    /// </summary>
    private bool ShowsBookmark(int shard) =>
        session.BookmarkOf(shard) is var lsn
            && (lsn == 0 || (Backend!.Directory[shard] is var cell && Serves(cell) && cell.CommitLsn >= lsn));

    private static bool Serves(ShardCell cell) =>
        cell is { HasLocalReplica: true, State: ShardState.CatchingUp or ShardState.Replicating or ShardState.Leading };

    private static int Entry(int shard, bool readOnly) => 2 * shard + (readOnly ? 1 : 0);

    private void ExecuteNamed(CommandSpec spec, CommandArguments arguments)
    {
        BeginNamed();
        if (KeysOf(spec, arguments) is { Count: > 0 } keys && Keys.AreOfOneShard(keys, arguments)) spec.Handler(this, arguments);
        else FailNamed();
        EndNamed();
    }

    /// <summary>It may be the retry of a write that a retired shard has applied, so it asks that one first.</summary>
    private int NamedBatch(int shard)
    {
        if (_namedBatch != None) return _namedBatch;
        if (Map[shard].Keys.Owns(_namedKey.Database, _namedKey.Slot)) shard = Map.OldestShardOf(_namedKey.Database, _namedKey.Slot);
        _namedBatch = _round.NewBatch(shard, readOnly: false, session.Policy);
        _round.Batch(_namedBatch).Attempt.NameWrite(_named);
        return _namedBatch;
    }

    private bool RedirectedQueued(ClientTransaction transaction, ReadOnlySpan<byte> key) =>
        Redirects && IsOfTransactionShard(transaction, key) && Redirected(key, read: false);

    /// <summary>Called after a command's handler, before its round is submitted.</summary>
    private void Observe(CommandSpec spec, CommandArguments arguments)
    {
        if (services.Monitors.HasAny) services.Monitors.Show(session, _collecting ? Database : session.Database, spec, arguments);
        if (session.Tracker is { } tracker) Track(tracker, spec, arguments);
    }

    private void Track(Tracker tracker, CommandSpec spec, CommandArguments arguments)
    {
        // The reply of a blocked read may follow its invalidation, so it cannot be cached.
        if (tracker.TracksReads && (spec.Traits & CommandTraits.ReadOnly) != 0 && spec.Group != CommandGroup.Scripting && !_round.Blocks)
            foreach (int key in KeysOf(spec, arguments)) services.Tracking.Remember(tracker, arguments[key]);
        EndCachingChoice(spec);
    }

    /// <summary>CLIENT CACHING holds for the next command or transaction, even if that is rejected.</summary>
    private void EndCachingChoice(CommandSpec? spec)
    {
        if (session.Tracker is { } tracker && Transaction is not { IsOpen: true } && spec?.Name != "client") tracker.IsReversed = false;
    }

    /// <summary>Takes the node's map if no command is in flight. Otherwise the next command waits for that.</summary>
    private void FollowMap()
    {
        var newest = services.Backend?.Router.Map;
        Order.IsMapBehind = Map is not null && Order.HasCommands && newest!.Stage != Map.Stage;
        if (newest == Map || Order.IsMapBehind) return;
        if (Map is not null) session.FollowWrites(newest!);
        Map = newest!;
    }
}
