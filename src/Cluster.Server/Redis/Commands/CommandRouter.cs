using System.Text;
using Cluster.Commands.Placement;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Routes a connection's commands. Each gets an immediate reply or entries in the round's batches. There is one batch per shard, plus one
/// for READONLY reads.
/// </summary>
internal sealed partial class CommandRouter(RespServices services, ClientSession session)
{
    private const int None = -1;

    /// <summary>
    /// A batch is one write of the connection's session. Its replies must fit in a session entry, and a connection may have at most 64
    /// outstanding batches per shard over all its rounds (R11).
    /// </summary>
    private const int BatchCommandsMax = 128;

    // Batch of the current round by 2 × shard + (READONLY read ? 1 : 0); back to None when the round ends.
    private int[] _batchOf = [];
    private ReplyRound _round = null!;

    // Set while a transaction's commands are collected. Its shard is None before the first key.
    private bool _collecting;
    private int _collectedShard;
    private string? _collectedRefusal;
    private User _collectedUser = null!;

    public RespServices Services => services;

    public ClientSession Session => session;

    public ReplyRound Round => _round;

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

    public void Begin(ReplyRound round)
    {
        _round = round;
        Backend = services.Backend;
        if (!services.Access.Review(session)) Backend = null;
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
        if (spec is null) Unknown(arguments);
        else if (spec.Arity == 2 && arguments.Count == 3 && TryAnswerHttp(arguments)) return;
        else if (!session.IsKnown && (spec.Traits & CommandTraits.NoAuth) == 0) Fail("NOAUTH Authentication required."u8);
        else if (!spec.Accepts(arguments.Count)) FailArity(spec);
        else if (named is null) Fail($"ERR unknown subcommand '{arguments.Text(1)}'. Try {spec.Name.ToUpperInvariant()} HELP.");
        // The subcommands of CLUSTER explain their arguments in errors of their own.
        else if (named != spec && !named.Accepts(arguments.Count) && named.Group != CommandGroup.Cluster) FailArity(named);
        else if (session.User.Restrictions is { } restrictions && restrictions.Check(spec, arguments, _keys, Database) is { } denial)
            Deny(denial, arguments);
        else if (NamesReservedKey(spec, arguments)) Fail("ERR the key begins with the reserved prefix of system keys"u8);
        else if (IsDatabaseMissing(session.LacksDatabase) && open is null && named.NeedsDatabase) FailWithoutDatabase(spec);
        else if (IsRefusedToSubscriber(spec)) FailInSubscriberMode(spec);
        else if (Backend is null && !RunsWhileLoading(spec, named)) FailLoading(spec);
        else if (services.BeginsReadOnly && RoleReplies.RefusalOfWrite(this, named) is { } refusal) Fail(refusal);
        else if (BusyScripts.RefusalOf(this, spec, arguments) is { } busy) FailBusy(spec, busy);
        // The shard judges the others. A change of functions must not fail on only some shards.
        else if (named.AddsData && (open is not null || spec.Name == "function") && Backend!.Directory.Shares.IsFull)
            Fail(MemoryRules.Full);
        else if (open is null || (spec.Traits & CommandTraits.EndsQueueing) != 0)
        {
            session.Counts[named].Calls++;
            _round.Executes(named, arguments);
            if (named.IsAudited) services.Audit.Command(session, named, arguments);
            if (session.NextWrite.IsPresent && (spec.Traits & CommandTraits.Write) != 0) ExecuteNamed(spec, arguments);
            else spec.Handler(this, arguments);
            Observe(spec, arguments);
            // A named write is never deferred, so it would pass a deferred read before it.
            if (session.NextWrite.IsPresent && _round.Batches > 0) _round.SealUntilAnswered();
            return;
        }
        else if (TryQueue(open, spec, named, arguments)) return;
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
        (_collectedRefusal, _collectedUser) = (null, session.User);
        bool lacksDatabase = session.LacksDatabase, postpones = false;
        try
        {
            for (int i = 0; i < transaction.Count && commands.LocalLength <= ClientTransaction.BytesMax; i++)
            {
                var spec = transaction.SpecOf(i);
                var arguments = transaction.ArgumentsOf(i);
                Database = QueuedDatabase(transaction, i);
                if (_collectedUser.Restrictions?.Check(spec, arguments, _keys, Database) is { } denial)
                {
                    Deny(denial, arguments);
                    continue;
                }

                var named = spec.Resolve(arguments)!;
                if (named.IsAudited) services.Audit.Command(session, named, arguments);
                if (ConnectionCommands.DatabaseOf(arguments) is { } database) lacksDatabase = database >= services.Databases;
                if (IsDatabaseMissing(lacksDatabase) && named.NeedsDatabase) FailWithoutDatabase(spec);
                else if (Backend is not null && PostponedCommands.Includes(spec, named, ref postpones))
                    PostponedCommands.Add(this, i, ref _collectedUser);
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

    /// <summary>A postponed SLOWLOG RESET keeps the entries from here on, such as those of clients that its transaction woke.</summary>
    public long SlowLogEnd { get; init; } = long.MaxValue;

    /// <summary>Runs one of <see cref="PostponedCommands"/>. For a router that does nothing else.</summary>
    public void RunPostponed(CommandArguments arguments, ref RespOutput output)
    {
        (_round, Backend, _collecting) = (ReplyRound.RentNested(output.Protocol), services.Backend, true);
        FollowMap();
        var spec = CommandTable.Find(arguments[0])!;
        if (session.User.Restrictions?.Check(spec, arguments, _keys, session.Database) is { } denial) Deny(denial, arguments);
        else spec.Handler(this, arguments);
        _round.WriteAll(ref output);
        _round.ReturnNested();
        EndCachingChoice(null);
    }

    /// <summary>False if the command is answered with an error.</summary>
    private bool TryQueue(ClientTransaction transaction, CommandSpec spec, CommandSpec named, CommandArguments arguments)
    {
        if (((spec.Traits | named.Traits) & CommandTraits.NoMulti) != 0 || !IsOneShardEnough(spec))
            Fail("ERR Command not allowed inside a transaction"u8);
        else if (KeysOf(spec, arguments) is [var key, ..] && RedirectedQueued(transaction, arguments[key])) return false;
        else if (!transaction.TryQueue(spec, arguments)) Fail("ERR the transaction is too large"u8);
        else
        {
            session.Counts[named].Calls++;
            Local("+QUEUED\r\n"u8);
            return true;
        }

        return false;
    }

    public void Fail(string error)
    {
        int from = _round.LocalLength;
        var output = _round.BeginLocal();
        output.Error(error);
        output.Flush();
        _round.EndLocal(from);
    }

    public void Fail(ReadOnlySpan<byte> error)
    {
        int from = _round.LocalLength;
        var output = _round.BeginLocal();
        output.Error(error);
        output.Flush();
        _round.EndLocal(from);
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
        int from = _round.LocalLength;
        var output = _round.BeginLocal();
        output.Raw(resp);
        output.Flush();
        _round.EndLocal(from);
    }

    public void Answer(LocalHandler handler, CommandArguments arguments)
    {
        int from = _round.LocalLength;
        var output = _round.BeginLocal();
        handler(ref output, this, arguments);
        output.Flush();
        _round.EndLocal(from);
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

        _hasWrites |= !read;
        if (!read) session.Writes(shard);
        if (!read && !session.Policy.WaitsForCommit) session.WritesUnconfirmed(shard, Backend!.Directory[shard].Leadership.Term);
        if (!read && IsNamed) return NamedBatch(shard);
        // A replica could return a value whose invalidation has already been sent, or one from before a WATCH.
        bool readOnly = read && session.ReadOnly && session.Tracker is null && Transaction is not { Watches.Count: > 0 }
            && ShowsBookmark(shard)
            && (session.MaxStaleness > TimeSpan.Zero || services.BeginsReadOnly || !ClientLibraries.SendsReadOnlyUnasked(session));
        ref int batch = ref _batchOf[Entry(shard, readOnly)];
        if (batch != None && _round.Batch(batch).Count < BatchCommandsMax) return batch;
        batch = _round.NewBatch(shard, readOnly, session.Policy);
        _round.Batch(batch).Session = session.Repeatable;
        _round.Batch(batch).NoTouch = session.NoTouch && services.Topology.Level >= FeatureLevels.PeerRequests;
        session.HasUsedShards = true;
        if (readOnly) _round.Batch(batch).MaxStalenessMicros = (long)session.MaxStaleness.TotalMicroseconds;
        return batch;
    }

    /// <summary>
    /// Whether the local replica has a valid position. While it waits for a resync, the leader serves bookmark clients instead.
    /// </summary>
    public bool KnowsItsPlace(int shard) => Backend!.Directory[shard] is { IsStale: false } cell && Serves(cell);

    /// <summary>
    /// Whether the local replica has reached the connection's bookmark. It may not have if it was re-created since, or if the leader served
    /// the wait in its place.
    /// </summary>
    private bool ShowsBookmark(int shard) =>
        session.BookmarkOf(shard) is var lsn
            && (lsn == 0 || (Backend!.Directory[shard] is var cell && Serves(cell) && cell.CommitLsn >= lsn));

    private static bool Serves(ShardCell cell) =>
        cell is { HasLocalReplica: true, State: ShardState.CatchingUp or ShardState.Replicating or ShardState.Leading };

    /// <summary>Finds the batch for the key's shard. Returns false if the command was redirected.</summary>
    public bool TryBatchFor(ReadOnlySpan<byte> key, bool read, out int batch)
    {
        batch = None;
        if (Redirected(key, read)) return false;
        batch = BatchFor(ShardOf(key), read);
        return true;
    }

    private void FailArity(CommandSpec spec)
    {
        string reason = $"wrong number of arguments for '{spec.Name}' command";
        if (spec.Name == "exec") TransactionCommands.Abort(this, reason);
        else Fail("ERR " + reason);
    }

    /// <summary>A queued SELECT that will be refused does not move the commands after it.</summary>
    private int QueuedDatabase(ClientTransaction transaction, int index) =>
        services.PredatesDatabases && session.Database == 0 ? 0 : transaction.DatabaseOf(index);

    /// <summary>Its SELECT was refused, or was accepted while the node started although the feature level does not allow it.</summary>
    private bool IsDatabaseMissing(bool wasRefused) =>
        (wasRefused && !services.PredatesDatabases) || (Database != 0 && Database >= services.Databases);

    private void FailWithoutDatabase(CommandSpec spec)
    {
        if (spec.Name == "watch") (Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        Fail(services.Databases == 1
            ? "ERR this connection has selected a database that does not exist: there is only database 0, so send SELECT 0"u8
            : "ERR this connection has selected a database that does not exist or is not allowed: SELECT one from 0 to 15"u8);
    }

    private void FailBusy(CommandSpec spec, string error)
    {
        if (spec.Name == "exec") TransactionCommands.Abort(this, error);
        else Fail(error);
    }

    private void FailLoading(CommandSpec spec)
    {
        if (spec.Name == "watch") (Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        if ((spec.Traits & CommandTraits.Write) != 0) services.Metrics.FailedWrites.Count("LOADING"u8);
        Fail(services.Loading);
        // Libraries restore their subscriptions after a reconnect, but not after an error.
        session.Closing |= spec.Name is "subscribe" or "psubscribe" or "ssubscribe";
    }

    /// <summary>Tells an HTTP client where the HTTP port is, and closes the connection before its headers.</summary>
    private bool TryAnswerHttp(CommandArguments line)
    {
        if (!line.Is(0, "GET"u8) || !line[2].SequenceEqual("HTTP/1.1"u8) || services.Ports() is not { } ports) return false;
        Local(ports.Misdirected());
        session.Closing = true;
        return true;
    }

    private void Unknown(CommandArguments arguments)
    {
        // A web page can make a browser send a request to this port. The lines of its body must not run as commands.
        if (arguments.Is(0, "POST"u8) || (arguments[0].Length >= 5 && Ascii.EqualsIgnoreCase(arguments[0][..5], "HOST:"u8)))
        {
            services.Metrics.ProtocolError();
            session.Closing = true;
            return;
        }

        var text = new StringBuilder($"ERR unknown command '{arguments.Text(0)}', with args beginning with: ");
        for (int i = 1; i < arguments.Count && text.Length < 256; i++) text.Append('\'').Append(arguments.Text(i)).Append("' ");
        Fail(text.ToString());
    }

    private static int Entry(int shard, bool readOnly) => 2 * shard + (readOnly ? 1 : 0);
}
