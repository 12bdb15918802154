using Cluster.Commands.Scripting;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>
/// The held batches whose next command needs a worker. A few run beside the shard (C39), and one may run alone (C19). Owned by the shard's
/// actor. Times are monotonic µs. Nothing here is durable: a run has no effect before the shard appends its result.
/// Invariant: the store reports its writes to a run's read set from before the run starts until its result is used or dropped.
/// </summary>
internal sealed class LongCommands(ReplicaContext context, BatchAppender appender, HeldBatches batches)
{
    /// <summary>For one command. It then runs alone.</summary>
    private const int RunsBesideMax = 3;

    private const long AlarmMicros = 2_000_000;

    private readonly ShardStore _store = context.Store;

    /// <summary>Those that have a <see cref="HeldBatch.Run"/>.</summary>
    private readonly List<HeldBatch> _begun = [];

    /// <summary>They wait for a place beside the shard. An entry counts only while its batch is long and has no run.</summary>
    private readonly Queue<HeldBatch> _queued = [], _queuedWriters = [];

    /// <summary>Runs beside the shard have Lua states of their own, so that the actor keeps its compiled scripts.</summary>
    private ScriptHost? _spareScripts;

    private long _toldAt;

    /// <summary>The batch whose next command runs alone, or waits for the commit of all earlier writes in order to.</summary>
    public HeldBatch? Alone { get; private set; }

    public bool Any => _begun.Count > 0;

    public bool HasWaitingWriters => _queuedWriters.Count > 0;

    /// <summary>A retry of such a batch would need the stored replies of its earlier commands (C20).</summary>
    public bool HasWritten => _begun.Exists(static held => !held.Batch.Attempt.NewestRecord.IsNone);

    private long LimitMicros => context.Settings.CommandTimeLimit is { } limit
        ? (long)limit.TotalMicroseconds
        : context.WriteTimeoutMicros / 5 * 4;

    /// <param name="isWarmWrite">It writes, and has not met the disk.</param>
    public void Add(HeldBatch held, bool isWarmWrite)
    {
        held.IsLong = true;
        if (held.RunsBeside > 0) Alone = held;
        else (isWarmWrite ? _queuedWriters : _queued).Enqueue(held);
        Start();
    }

    /// <summary>Starts what has a place, and whose earlier writes are committed.</summary>
    public void Start()
    {
        if (Alone is { Run: null } alone && _store.LastPendingLsn.IsNone) Begin(alone, beside: null);
        for (int place = 0; place < RunBeside.SharedPlaces; place++) Fill(place, _queued);
        if (Alone is null) Fill(RunBeside.WriterPlace, _queuedWriters);
        foreach (var held in _begun)
        {
            if (held.Run is not { IsStarted: false } run || run.StartsAfter > _store.CommitLsn) continue;
            run.IsStarted = run.HoldsUpOthers ? context.Workers.TryRunLong(run) : context.Workers.TryRunBeside(run);
        }
    }

    /// <summary>Returns the batch, which keeps the result until <see cref="End"/>. Null if the run was abandoned or is repeated.</summary>
    public HeldBatch? Finish(LongCommand run)
    {
        if (_begun.Find(one => one.Run == run) is not { } held) return null;
        run.ApplyStop();
        if (run.HasTakenOthersOwners) _store.ReadSets.ForEach(static reads => reads.NoteWriteOfAll());
        if (run.Killed != default) appender.Keyspace.Scripts.Killed = run.Killed;
        // Code is as fresh as the time of submission. A command that kept outliving its code would never time out.
        bool restarts = !run.AwaitsCode;
        if (held != Alone && !run.Counts && !run.AwaitsCode && TryRepeat(held, run)) return null;
        if (restarts) RestartTimeouts(held, run);
        Leave(held);
        return held;
    }

    /// <summary>Stops and drops whatever the batch has here. It stays held.</summary>
    public void End(HeldBatch held)
    {
        if (held.Run is { } run) Drop(held, run, hasRun: !held.IsLong);
        Leave(held);
    }

    /// <summary>A batch that is sent to another leader or shard next needs the time for that.</summary>
    public void EndAll()
    {
        foreach (var begun in _begun) batches.RestartTimeouts(begun.Lane, context.Clock.Now);
        while (_queued.TryDequeue(out var held) || _queuedWriters.TryDequeue(out held)) End(held);
        while (_begun.Count > 0) End(_begun[^1]);
        if (Alone is { } alone) End(alone);
    }

    public void KillIfAsked(CommandBatch batch)
    {
        foreach (var held in _begun)
        {
            // The request need not wait for a run beside the shard, which is certain to fail now.
            if (held.Run!.KillIfAsked(batch) is not ScriptKind.None and var kind && held.Run.Beside is not null)
                appender.Keyspace.Scripts.Killed = kind;
        }
    }

    public void Tick(long now)
    {
        foreach (var held in _begun)
        {
            if (!held.IsLong) continue;
            if (now - held.LongSince > LimitMicros) StopAtLimit(held);
            else if (context.Leadership.IsNodeLeaving && now - held.LongSince > context.WriteTimeoutMicros / 5 * 4)
                held.Run!.Stop("ERR the command was stopped and changed nothing: the shard's leader is shutting down");
        }

        if (Alone is { Run: not null } alone && now - alone.LongSince >= AlarmMicros && context.Cell.HeldBy is null)
        {
            context.Cell.HeldBy = NameOf(alone.Batch, alone.Next);
            context.Logger.Warning("a long {Command} holds the shard; other commands wait or get -TRYAGAIN", context.Cell.HeldBy);
        }

        if (Any && now - _toldAt >= context.WriteTimeoutMicros / 4) TellForwarders(now);
    }

    /// <summary>Time that other clients' writes have cost it is no reason to fail. It then runs alone, with a new limit.</summary>
    private static void StopAtLimit(HeldBatch held)
    {
        if (held.Run!.Beside is { } beside && (held.RunsBeside > 1 || beside.Reads.HasConflict)) beside.IsGivenUp = true;
        else held.Run.Stop("ERR the command was stopped and changed nothing: it takes longer than cluster.command-time-limit allows");
    }

    /// <summary>It names a script or function too, but no key: not every reader of alarms may see keys.</summary>
    private static string NameOf(CommandBatch batch, int index)
    {
        if (batch[index].Kind != CommandKind.Call) return batch[index].Kind == CommandKind.Transaction ? "EXEC" : "command on a string";
        var arguments = batch.Arguments.CallArguments(index);
        string name = arguments.Text(0).ToUpperInvariant();
        return name is "EVALSHA" or "EVALSHA_RO" or "FCALL" or "FCALL_RO" ? $"{name} {arguments.Text(1)}" : name;
    }

    private void Fill(int place, Queue<HeldBatch> queued)
    {
        while (queued.Count > 0 && !IsTaken(place))
            if (queued.Dequeue() is { IsLong: true, Run: null } next && next != Alone) Begin(next, new RunBeside(place));
    }

    private bool IsTaken(int place)
    {
        foreach (var held in _begun)
            if (held.Run!.Beside?.Place == place) return true;
        return false;
    }

    private void Begin(HeldBatch held, RunBeside? beside)
    {
        var scripts = appender.Keyspace.Scripts;
        if (beside is not null)
        {
            (scripts, _spareScripts) = (_spareScripts ?? new ScriptHost(), null);
            _store.ReadSets.Add(beside.Reads);
            held.RunsBeside++;
        }

        held.Run = appender.BeginLong(held.Batch, held.Next, context.Mailbox, beside, scripts);
        held.Run.Scripts = context.Scripts;
        _begun.Add(held);
        // The runs beside the shard share one limit.
        if (beside is null || held.RunsBeside == 1) held.LongSince = context.Clock.Now;
        // A worker that does not notice its stop by then is given up.
        held.SparedUntil = held.LongSince + LimitMicros + context.WriteTimeoutMicros / 5;
    }

    /// <summary>A run that has met the disk has warmed pages, so the next one is shorter and may meet no write.</summary>
    /// <returns>False if another command runs alone. The batch has no run then, and is evaluated again after that one.</returns>
    private bool TryRepeat(HeldBatch held, LongCommand run)
    {
        bool staysBeside = run.Beside is { HasMetDisk: true, IsGivenUp: false } && held.RunsBeside < RunsBesideMax
            && run.Stager.Staged.Writes.Operations.IsEmpty;
        Drop(held, run, hasRun: true);
        if (staysBeside) Begin(held, new RunBeside(run.Beside!.Place));
        else if (Alone is null) Alone = held;
        else return false;
        held.SparedUntil = Math.Max(held.SparedUntil, context.Clock.Now + context.WriteTimeoutMicros);
        Start();
        return true;
    }

    private void Drop(HeldBatch held, LongCommand run, bool hasRun)
    {
        if (run.Beside is { } beside)
        {
            _store.ReadSets.Remove(beside.Reads);
            if (hasRun) run.PassLogLines(to: null);
            if (hasRun) _spareScripts = run.Stager.Staged.Keyspace.Scripts;
        }

        held.Run = null;
        _begun.Remove(held);
        run.Abandon();
    }

    private void Leave(HeldBatch held)
    {
        (held.IsLong, held.SparedUntil) = (false, 0);
        if (held == Alone) (Alone, context.Cell.HeldBy) = (null, null);
    }

    /// <summary>
    /// A write that is appended at the end of its timeout would be unknown, although it commits. So those that have waited behind a long
    /// run keep half a timeout. A second such run outlasts that, so nobody is spared twice.
    /// </summary>
    private void RestartTimeouts(HeldBatch held, LongCommand run)
    {
        var (now, half) = (context.Clock.Now, context.WriteTimeoutMicros / 2);
        batches.RestartTimeouts(held.Lane, now);
        if (!run.HoldsUpOthers || now - held.LongSince < half)
        {
            (held.Batch.Owner as ForwardOrigin)?.ReportPending(held.Batch);
            return;
        }

        foreach (var first in batches.Firsts) batches.RestartTimeouts(first.Lane, now - half);
        TellForwarders(now);
    }

    /// <summary>Each hears of its oldest held batch. It then waits for the reply or for this leader's definite error.</summary>
    private void TellForwarders(long now)
    {
        _toldAt = now;
        var forwarded = batches.Firsts.Select(static held => held.Batch).Where(static batch => batch.Owner is ForwardOrigin);
        foreach (var origin in forwarded.GroupBy(static batch => (ForwardOrigin)batch.Owner!))
            origin.Key.ReportPending(origin.MinBy(static batch => batch.OwnerTag)!);
    }
}
