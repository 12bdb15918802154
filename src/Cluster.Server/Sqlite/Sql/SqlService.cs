using System.Security.Cryptography;
using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using Cluster.Shards.Batches;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Serves calls under one lease (docs/design/sql.md). Thread-safe.
/// Invariant: a reply leaves only after a sync that began after its last statement, unless all of it is provisional.
/// </summary>
internal sealed class SqlService(DatabaseContext database, DatabaseWriter writer, FileStates states, CancellationToken lifetime)
    : IDisposable
{
    private const int BatonDigits = 48;

    private readonly SqlLimits _limits = database.Settings.Limits;
    private readonly SqlStreams _streams = new(writer.Path, database.Folder.Work, database.Settings.Limits, database.LockUsage);
    private readonly UsedBatons _used = new(database.Log, writer.Head, lifetime);
    private readonly SemaphoreSlim _seats = new(Math.Max(1, database.Settings.Limits.Streams / 2));
    private int _committing;

    public FileStates States => states;

    public int Streams => _streams.Count;

    /// <inheritdoc cref="SqlStreams.AuthorizerQuestions"/>
    public long AuthorizerQuestions => _streams.AuthorizerQuestions;

    /// <summary>No call is between its first write and its reply. During a release no other begins to write.</summary>
    public bool IsQuiet => !_streams.HasWriter && Volatile.Read(ref _committing) == 0;

    /// <param name="memory">Covers the reply until the caller has sent it.</param>
    /// <exception cref="SqlCallException">The call has no reply.</exception>
    public async Task<SqlReply> RunAsync(SqlCall call, MemoryLease memory, CancellationToken aborted)
    {
        if (call.Settles) return await SettleAsync(call, aborted).ConfigureAwait(false);
        var pipeline = HranaPipeline.Parse(call.Body.Span, call.IsCursor);
        var session = pipeline.Session ?? new();
        if (session.Interrupts is { } other) _streams.Calls.Interrupt(call.User.Name, other);
        var names = new CallNames(call.User.Name, call.Id, session.Id, session.Client);
        if (session.Abandons is { } name) await AbandonAsync(names, name).ConfigureAwait(false);
        var running = _streams.Calls.Enter(names);
        using var unheard = CancellationTokenSource.CreateLinkedTokenSource(aborted, running.Abandonment.Token);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lifetime, unheard.Token);
        using var seat = new WaitingSeat(_seats, mayRestart: pipeline.Baton is null || StreamState.IsResting(pipeline.Baton));
        long arrivedAt = Environment.TickCount64;
        try
        {
            return await AttemptAsync(call, pipeline, Start, memory, ended.Token, unheard.Token).ConfigureAwait(false);
        }
        catch (NoSeatException)
        {
            var wait = PipelineRun.WaitOf(session, arrivedAt, _limits.Wait);
            await seat.WaitAsync(database.LockUsage.Of(call.User.Name), wait, ended.Token, running.Interruption.Token)
                .ConfigureAwait(false);
            return await AttemptAsync(call, pipeline, Start, memory, ended.Token, unheard.Token).ConfigureAwait(false);
        }
        finally
        {
            _streams.Calls.Leave(running);
        }

        PipelineRun Start(SqlStream stream, ResultBudget results, Guid? baton) =>
            new(running, session, stream, writer, _limits, results, ended.Token)
            {
                Baton = baton, Seat = seat, Arrival = (arrivedAt, seat.Waited),
            };
    }

    /// <summary>Call before the first commit of a call.</summary>
    public void BeginCommits(Guid call, Guid? baton)
    {
        Interlocked.Increment(ref _committing);
        writer.Receipts.Begin(call);

        // In this order, or a call that is made again because no sync names it could find its baton used.
        if (baton is { } used) writer.Receipts.Begin(used);
    }

    /// <summary>Ends the running calls and open transactions of a process, whatever their users. Later ones are admitted.</summary>
    public async Task EndClientAsync(Guid client)
    {
        // In this order, because a running call may still park its stream.
        await _streams.Calls.EndAsync(IsOfClient).ConfigureAwait(false);
        _streams.EndLeftBy(IsOfClient);

        bool IsOfClient(CallNames names) => names.Client == client;
    }

    /// <inheritdoc cref="SqlStreams.AwaitTurnsAsync"/>
    public Task AwaitTurnsAsync(TimeSpan patience) => _streams.AwaitTurnsAsync(patience);

    /// <inheritdoc cref="SqlStreams.RetireConnections"/>
    public void RetireConnections() => _streams.RetireConnections();

    /// <summary>Call after the lifetime has ended.</summary>
    public void Dispose()
    {
        _streams.Dispose();
        States.Dispose();
    }

    /// <summary>In this order, because a running call may still park its stream.</summary>
    private async Task AbandonAsync(CallNames asking, Guid name)
    {
        _streams.Calls.RequireWanted(asking);
        await _streams.Calls.AbandonAsync(asking.User, name).ConfigureAwait(false);
        _streams.EndLeftBy(asking.User, name);
    }

    /// <summary>On return, the log names the call if it has committed anything, and it will commit nothing more.</summary>
    private async Task<SqlReply> SettleAsync(SqlCall call, CancellationToken aborted)
    {
        await _streams.Calls.SettleAsync(call.User.Name, call.Id).ConfigureAwait(false);
        _streams.EndLeftBy(call.User.Name, call.Id);
        try
        {
            return new SqlReply("{}"u8.ToArray(), await SyncAsync(isForWrite: false, aborted).ConfigureAwait(false));
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            throw new SqlCallException(SqlCallException.NotWriter, e.Message);
        }
    }

    private async Task<SqlReply> AttemptAsync(
        SqlCall call, HranaPipeline pipeline, Func<SqlStream, ResultBudget, Guid?, PipelineRun> start, MemoryLease memory,
        CancellationToken ended, CancellationToken aborted)
    {
        bool isPacked = pipeline.Session is not null && call.Route == SqlCall.Pipeline;
        var results = new ResultBudget(call, isPacked, _limits, database.Folder.Work, memory) { AlwaysPads = database.Settings.PadsBase64 };
        var state = pipeline.Baton is null ? new() : StreamState.Parse(pipeline.Baton);
        Guid? once = null;
        SqlStream? stream = null;
        PipelineRun? run = null;
        try
        {
            // The provider shows a baton again only if its request has changed nothing.
            if (pipeline is { Baton: not null, Session: null } && state is not null && UsedBatons.ReceiptOf(state.Id) is var shown)
            {
                if (await _used.TryAddAsync(shown, ended).ConfigureAwait(false)) once = shown;
                else state = null;
            }

            var patience = PipelineRun.WaitOf(pipeline.Session ?? new(), Environment.TickCount64, _limits.Wait);
            stream = state is not null
                ? await _streams.OpenAsync(call.User, state, patience, ended).ConfigureAwait(false)
                : _streams.Resume(pipeline.Baton!, call.User);
            if (stream.BegunWith is { } heard) _used.RemoveBegun(heard);
            stream.BegunWith = null;
            long? restingId = once is null ? null : state!.Id;
            await SqlThreads.Enter();
            run = start(stream, results, once);
            var outcomes = await run.RunAsync(pipeline.Requests).ConfigureAwait(false);
            run.Seat.Dispose();
            if (run.HasUncommittedKeys) await CoverKeysAsync(ended).ConfigureAwait(false);
            string? resting = stream.TryRest(), baton = stream.IsClosed ? resting : RandomNumberGenerator.GetHexString(BatonDigits);
            SqlReply Reply(long? synced) => HranaReply.Write(
                database.Id, baton, resting is not null, isPacked && run.State is { } seen ? States.NameOf(seen, synced) : null,
                _streams.Schema.Text, run.Lock, pipeline.Requests, outcomes, call.IsCursor, results);
            var reply = run.MayHaveCommitted ? Reply(synced: null) : null;
            if (reply is not null) Finish(reply.Gaps is [] ? reply.Json : default);
            bool needsSync = run.NeedsSync || run.MayHaveCommitted;
            long? txid = needsSync ? await SyncAsync(run.MayHaveCommitted, aborted).ConfigureAwait(false) : null;
            if (restingId is { } id && stream.IsInTransaction) await NoteBeginAsync(stream, id, ended).ConfigureAwait(false);
            if (reply is null || run.Session.Holds) reply = Reply(txid);

            // A client that has gone would never learn the baton, and its transaction would keep the write lock.
            if (aborted.IsCancellationRequested) stream.Dispose();
            if (!stream.IsClosed) _streams.Park(baton!, stream, run.Names);
            stream = null;
            return reply with { Txid = txid };
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException or IOException or NoSeatException)
        {
            if (once is { } unused && run is not { MayHaveCommitted: true }) _used.Remove(unused);
            if (e is NoSeatException) throw;
            bool hasEnded = e is OperationCanceledException || writer.IsEnding;
            int status = hasEnded ? SqlCallException.NotWriter : SqlCallException.NotCommitted;
            throw new SqlCallException(
                run is { MayHaveCommitted: true } ? SqlCallException.Unknown : status, hasEnded ? "the writer is changing" : e.Message);
        }
        finally
        {
            if (stream is not null)
            {
                Finish(reply: default);
                stream.Dispose();
                results.Rows.Dispose();
                if (run is { MayHaveCommitted: true }) _ = writer.SyncAsync(); // Nothing else may ask for one.
            }

            if (run is { MayHaveCommitted: true }) Interlocked.Decrement(ref _committing);
        }

        void Finish(ReadOnlyMemory<byte> reply)
        {
            if (once is { } baton) writer.Receipts.Finish(baton, reply: default);
            writer.Receipts.Finish(call.Id, reply);
        }
    }

    /// <summary>A client that misses the reply shows that baton again. No writer may then run its statements one by one.</summary>
    private async Task NoteBeginAsync(SqlStream stream, long baton, CancellationToken ended)
    {
        if (!stream.User.MayWrite || !database.KeepsBatons()) return;
        stream.BegunWith = baton;
        _used.AddBegun(baton);
        await AwaitStoredAsync(writer.StoreBatonsAsync(_used.ListBegun), ended).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ReservedKeys.CoverAsync"/>
    public Task CoverKeysAsync(CancellationToken ended) =>
        database.KeepsBatons() ? AwaitStoredAsync(writer.Keys.CoverAsync(lifetime), ended) : Task.CompletedTask;

    private async Task AwaitStoredAsync(Task change, CancellationToken ended)
    {
        try
        {
            await change.WaitAsync(_limits.Wait, ended).ConfigureAwait(false);
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.LeaseLost)
        {
            throw new OperationCanceledException();
        }
    }

    /// <summary>A large transaction may take longer than the limit, as long as its parts arrive.</summary>
    private async Task<long> SyncAsync(bool isForWrite, CancellationToken aborted)
    {
        var sync = writer.SyncForCallAsync(isForWrite);
        while (true)
        {
            long revision = writer.Head.Revision;
            await ((Task)sync).WaitAsync(_limits.Wait, aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (sync.IsCompleted) return await sync.ConfigureAwait(false) ?? throw new OperationCanceledException();
            aborted.ThrowIfCancellationRequested();
            if (revision == writer.Head.Revision) throw new TimeoutException(writer.Problem ?? "the writer reaches no quorum");
        }
    }
}
