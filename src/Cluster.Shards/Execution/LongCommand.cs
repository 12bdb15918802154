using Cluster.Commands.Execution;
using Cluster.Commands.Scripting;
using Cluster.Commands.Table;
using Cluster.Platform.Threading;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>
/// One run of a command on a worker, because it takes long or needs many values from disk (C19, C39). It has staged keys and a copy of the
/// command of its own, and only reads the store. It comes back to the shard as a message, with its reply and its staged writes.
/// </summary>
internal sealed class LongCommand : IBlockingWork, IShardEvent
{
    private readonly IShardMailbox _mailbox;
    private readonly ShardStore _store;
    private readonly long _keysVersion;
    private ScriptKind _killing;
    private bool _isStopped;
    private int _settled;

    public LongCommand(
        StagedKeys keys, ReplyLimiter limiter, DataGate? gate, CommandBatch batch, int index, ShardStore store, IShardMailbox mailbox)
    {
        (Index, _store, _mailbox) = (index, store, mailbox);
        (_keysVersion, StartsAfter) = (store.KeysVersion, store.LastPendingLsn);
        Stager = new CommandStager(keys, limiter, fault => Failure = fault) { Gate = gate };
        StandIn.Arguments.AddCopy(batch, index);
        (StandIn.Client, StandIn.Progress.SubmittedAt) = (batch.Client, batch.Progress.SubmittedAt);
    }

    public CommandStager Stager { get; }

    public CommandBatch StandIn { get; } = CommandBatch.Rent();

    /// <summary>The command's place in its own batch.</summary>
    public int Index { get; }

    /// <summary>It reads committed keys, so it must wait for the commit of this record.</summary>
    public Lsn StartsAfter { get; }

    /// <summary>A worker has accepted it.</summary>
    public bool IsStarted { get; set; }

    /// <summary>Null if it has held the shard from its start.</summary>
    public RunBeside? Beside => Stager.Staged.Beside;

    /// <summary>All commands of the shard wait for it, or the long writes do.</summary>
    public bool HoldsUpOthers => Beside is null or { Place: RunBeside.WriterPlace };

    /// <summary>Where it is listed while it runs.</summary>
    public LongScripts? Scripts { get; set; }

    public Exception? Failure { get; private set; }

    public bool AwaitsCode => Stager.Staged.Nested.AwaitsCode;

    /// <summary>Once it has run: the shard would come to the same result now.</summary>
    public bool Counts =>
        _isStopped || (Beside is null ? _keysVersion == _store.KeysVersion : Beside is { Reads.HasConflict: false, WasFutile: false });

    /// <summary>Once it has run: it has made so many owners of pages that a run beside the shard may have the same.</summary>
    public bool HasTakenOthersOwners => Beside is null && Stager.Staged.Keyspace.Note.NewestOwner.Number >= RunBeside.OwnersFrom;

    /// <summary>The kind of script that a request to kill has ended while it held the shard. Valid once it has run.</summary>
    public ScriptKind Killed => Beside is null && StandIn.IsRefused(0) ? _killing : ScriptKind.None;

    /// <summary>A script or transaction shows that only as it runs.</summary>
    public static bool MustWrite(CommandBatch batch, int index) => batch[index].IsWrite && batch[index].Kind switch
    {
        CommandKind.Transaction => false,
        CommandKind.Call => DataCommands.Find(batch.Arguments.CallArguments(index)[0])
            is not { Group: CommandGroup.Scripting, Keys.CountAt: > 0 },
        _ => true,
    };

    /// <summary>A change feed may have come or gone meanwhile.</summary>
    public bool WritesLike(Keyspace shard) => Stager.Staged.Keyspace is var own
        && own.Note.IsOn == _store.ReplicationSlots.Newest.WantsElements
        && own.Note.HasEdits == _store.ReplicationSlots.Newest.WantsEdits
        && own.Note.Prefixes.SequenceEqual(_store.ReplicationSlots.Newest.Prefixes)
        && own.PagesStrings == shard.PagesStrings && own.SplitsRenewed() == shard.SplitsRenewed();

    /// <summary>Stops a running script if the batch has the matching SCRIPT KILL or FUNCTION KILL. Returns its kind then.</summary>
    public ScriptKind KillIfAsked(CommandBatch batch)
    {
        var running = Stager.Staged.Keyspace.RunningScript;
        for (int i = 0; running != ScriptKind.None && i < batch.Count; i++)
        {
            if (batch[i].Kind != CommandKind.Call || ScriptCommands.KindToKill(batch.Arguments.CallArguments(i)) != running) continue;
            Stop("ERR Script killed by user with SCRIPT KILL...");
            // It ends at its next checkpoint. A client that has the reply to the request must not get BUSY meanwhile.
            Scripts?.Remove(Stager.Staged.Keyspace);
            return _killing = running;
        }

        return ScriptKind.None;
    }

    public void Run()
    {
        try
        {
            Scripts?.Add(Stager.Staged.Keyspace, StandIn);
            Stager.TryRun(StandIn, 0, out _);
            // A key may be written without a lookup, and have got pages meanwhile.
            foreach (ref readonly var written in Stager.Staged.Writes.Hashes) Beside?.Reads.NoteRead(written);
        }
        catch (Exception e)
        {
            // Anything can be thrown when its keys change under it, or the store closes.
            // One that lacks a script starts again on the actor.
            if (!AwaitsCode) Failure = e;
            StandIn.Replies.SetError(0, ShardErrors.Failed);
        }

        Scripts?.Remove(Stager.Staged.Keyspace);
        Settle();
        _mailbox.Post(this);
    }

    /// <summary>Ends it with that error at its next checkpoint. Any thread.</summary>
    public void Stop(string error) => Stager.Staged.StopReason = error;

    /// <summary>Once it has run. A run beside the shard may have ended otherwise before it noticed a stop, and must not repeat.</summary>
    public void ApplyStop()
    {
        if (Beside is null || Stager.Staged.StopReason is not { } error) return;
        StandIn.Replies.SetError(0, error);
        Stager.Staged.Nested.AwaitsCode = false;
        (Failure, _isStopped) = (null, true);
    }

    /// <summary>Takes the lines that its scripts have logged in a host of their own. Without a target it drops them.</summary>
    public void PassLogLines(ScriptHost? to)
    {
        while (Beside is not null && Stager.Staged.Keyspace.Scripts.TryTakeLogLine(out var line)) to?.Log([line]);
    }

    /// <summary>Stops it if it runs, and releases it, whether or not a replica is left to get its message.</summary>
    public void Abandon()
    {
        Stop("ERR the command was abandoned");
        if (IsStarted) Settle();
        else Release();
    }

    private void Release()
    {
        Stager.Staged.Close();
        StandIn.Release();
    }

    /// <summary>The worker and the shard race here. The later one releases it.</summary>
    private void Settle()
    {
        if (Interlocked.Exchange(ref _settled, 1) != 0) Release();
    }
}
