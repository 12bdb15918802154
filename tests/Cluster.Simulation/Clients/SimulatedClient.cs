using Cluster.Shards.Batches.Sessions;
using Cluster.Simulation.World;
using Cluster.Storage.Sessions;

namespace Cluster.Simulation.Clients;

/// <summary>
/// A client that connects to any node. It either pipelines batches and never retries, or names each write with a session of its own
/// and retries it on other nodes.
/// </summary>
internal sealed class SimulatedClient(SimulatedWorld world, ClientPool pool, SimulationRandom random, bool namesWrites)
{
    private const long RetryForMicros = 3_000_000;
    private const int CalmRepliesMin = 2;

    private readonly NamedWrite[] _sessions = new NamedWrite[world.DataShards];
    private readonly int[] _calmReplies = new int[world.DataShards];
    private readonly int _depth = namesWrites ? 1 : (int)random.Between(1, world.Options.Scenario == Scenario.Failovers ? 8 : 4);
    private readonly bool _readsMostly = !namesWrites && random.Chance(0.3);
    private Connection? _connection;
    private int _inFlight;
    private int _wakeUp;
    private KeyWorkload _workload;

    /// <summary>A successful read with a WATCH. The next write to its shard is a transaction on it.</summary>
    private Operation? _watched;

    /// <summary>A named write that is sent again until its outcome is known.</summary>
    private (Operation Operation, WritePolicy Policy)? _retry;

    /// <summary>Every shard has served it since the faults stopped.</summary>
    public bool IsServed => Array.TrueForAll(_calmReplies, static replies => replies >= CalmRepliesMin);

    public void Wake()
    {
        if (_inFlight < _depth)
            StepAfter(random.Around(10_000));
    }

    public void Restart()
    {
        (_retry, _watched) = (null, null);
        Array.Clear(_sessions);
    }

    private void StepAfter(long micros)
    {
        int wakeUp = ++_wakeUp;
        world.Loop.After(micros + pool.RestMicros, () =>
        {
            if (wakeUp == _wakeUp)
                Step();
        });
    }

    private void Step()
    {
        if (IsServed && world.Coverage.Operations >= world.Options.OperationsMin)
            return;

        // With a full pipeline this step is a timeout.
        if (_inFlight == _depth || _connection is not { Process.IsAlive: true } || random.Chance(0.05))
            (_connection, _inFlight) = (pool.Connect(), 0);
        if (_connection is not { } connection)
        {
            StepAfter(random.Around(100_000));
            return;
        }

        _inFlight++;
        StepAfter(
            _inFlight < _depth ? random.Around(random.Chance(0.5) ? 200 : pool.ThinkMicros) : random.Chance(0.3) ? 150_000 : 1_500_000);
        int shard = pool.IsCalm && !IsServed ? Array.IndexOf(_calmReplies, _calmReplies.Min()) : random.Below(world.DataShards);
        if (namesWrites)
            SendNamed(connection, shard);
        else
            SendPipelined(connection, shard);
    }

    private void SendPipelined(Connection connection, int shard)
    {
        var operations = new Operation[random.Chance(0.6) ? 1 : random.Between(2, 4)];
        for (int i = 0; i < operations.Length; i++)
        {
            operations[i] = NextOperation(shard);
            operations[i].Connection = connection.Id;
        }

        var batch = CommandBatch.Rent();
        (batch.Session, batch.Policy) = (connection.Session, pool.DrawPolicy());
        bool hasWideReads = world.Options.Scenario == Scenario.Failovers;
        int count = hasWideReads && random.Chance(0.1) ? batch.Add(CommandKind.Count) : -1;
        int[] indexes = Array.ConvertAll(operations, operation => ValueCodec.Add(batch, operation));
        for (int i = 1; hasWideReads && i < batch.Count; i++)
        {
            if (batch[i - 1].Kind == CommandKind.Get && batch[i].Kind == CommandKind.Get)
                batch.Arguments[i].Flags |= CommandFlags.Joined;
        }

        world.Trace(connection.Process.Node, $"client sends under {batch.Policy}: {string.Join<Operation>("; ", operations)}");
        new ClientBatch(world, connection, shard, batch, replies =>
        {
            if (count >= 0 && replies?.ReplyTo(count).Kind == ReplyKind.Error)
                world.Fail($"a count of c{connection.Id} gets an error");
            for (int i = 0; i < operations.Length; i++)
                Complete(operations[i], pool.OutcomeOf(operations[i], replies, indexes[i]), replies, indexes[i]);
            Returned(connection);
        }).Send();
    }

    private void SendNamed(Connection connection, int shard)
    {
        if (_retry is { Operation: var abandoned } && world.Loop.Now - abandoned.InvokedAt > RetryForMicros)
            (_sessions[abandoned.History.Shard], _retry) = (default, null);
        bool isRetry = _retry is not null;
        world.Coverage.SessionRetries += isRetry ? 1 : 0;
        var (operation, policy) = _retry ?? (NextOperation(shard), pool.DrawPolicy());
        shard = operation.History.Shard;

        var batch = CommandBatch.Rent();
        (batch.Session, batch.Policy) = (connection.Session, policy);
        int index = ValueCodec.Add(batch, operation);
        if (batch.HasWrite)
        {
            _retry = (operation, policy);
            batch.Attempt.NameWrite(isRetry ? _sessions[shard] : _sessions[shard] = NextName(_sessions[shard], connection));
        }

        world.Trace(connection.Process.Node, $"client sends {_sessions[shard]} under {policy}: {operation}");
        new ClientBatch(world, connection, shard, batch, replies =>
        {
            if (connection == _connection)
                NamedReturned(operation, isRetry, replies, index);
            Returned(connection);
        }).Send();
    }

    private void NamedReturned(Operation operation, bool isRetry, CommandBatch? replies, int index)
    {
        var outcome = pool.OutcomeOf(operation, replies, index);
        bool isError = replies is null || replies.ReplyTo(index).Kind == ReplyKind.Error;

        // The rejection of a retry says nothing about an earlier attempt that is still in transit.
        if (isError && _retry is not null && (isRetry || outcome == Outcome.Unknown) && !pool.IsCalm)
            return;
        if (_retry is not null && outcome != Outcome.Ok)
            _sessions[operation.History.Shard] = default;
        _retry = null;
        Complete(operation, isError && isRetry ? Outcome.Unknown : outcome, replies, index);
    }

    /// <summary>Sometimes skips a sequence, which the shard must reject.</summary>
    private NamedWrite NextName(NamedWrite last, Connection connection)
    {
        if (last.IsPresent)
            return last with { Sequence = last.Sequence + (world.Faults.Sometimes(0.02) ? 2 : 1) };
        var id = SessionId.Create(connection.Process.Clocks.Hybrid.NextBirth(), random.Next());
        pool.NamedSessions.Add(id);
        return new NamedWrite(id, 1);
    }

    private Operation NextOperation(int shard)
    {
        // Only consecutive operations on the same key show whether their order is kept.
        if (random.Chance(0.5))
            _workload = random.Chance(0.3) ? KeyWorkload.Queue
                : random.Pick([KeyWorkload.Register, KeyWorkload.Register, KeyWorkload.Counter, KeyWorkload.List]);
        if (_watched is not { History.IsFull: false } read || read.History.Shard != shard)
            return pool.DrawOperation(shard, _workload, _readsMostly && random.Chance(0.9));
        _watched = null;
        var operation = pool.NewOperation(read.History, OperationKind.CompareAndSet);
        (operation.Expected, operation.Watch) = (read.Result, read.Watch);
        read.History.Add(operation);
        return operation;
    }

    private void Complete(Operation operation, Outcome outcome, CommandBatch? replies, int index)
    {
        pool.Complete(operation, outcome, replies, index);
        if (outcome != Outcome.Ok)
            return;
        _calmReplies[operation.History.Shard] += operation.InvokedAt >= pool.CalmSince ? 1 : 0;
        if (operation is { Kind: OperationKind.Get, Watch: not null } && replies!.ReplyTo(index - 1).Kind == ReplyKind.Bulk)
            (operation.Watch, _watched) = (WatchToken.Read(replies.ReplyBytes(index - 1)), operation);
    }

    private void Returned(Connection connection)
    {
        if (connection == _connection && _inFlight-- == _depth)
            StepAfter(100 + random.Around(_retry is null ? pool.ThinkMicros : 100_000));
    }
}
