using Cluster.Commands.Scripting;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Staging;

namespace Cluster.Shards.Execution;

/// <summary>
/// A command that runs on a worker because it takes long or needs many values from disk (C19). It has staged keys and a copy of the
/// command of its own, and only reads the store. It comes back to the shard as a message, with its reply and its staged writes.
/// </summary>
internal sealed class LongCommand : IBlockingWork, IShardEvent
{
    private readonly IShardMailbox _mailbox;
    private ScriptKind _killing;
    private int _settled;

    public LongCommand(
        StagedKeys keys, ReplyLimiter limiter, DataGate? gate, CommandBatch batch, int index, long keysVersion, IShardMailbox mailbox)
    {
        (Index, KeysVersion, _mailbox) = (index, keysVersion, mailbox);
        Stager = new CommandStager(keys, limiter, fault => Failure = fault) { Gate = gate };
        StandIn.Arguments.AddCopy(batch, index);
        (StandIn.Client, StandIn.Progress.SubmittedAt) = (batch.Client, batch.Progress.SubmittedAt);
    }

    public CommandStager Stager { get; }

    public CommandBatch StandIn { get; } = CommandBatch.Rent();

    /// <summary>The command's place in its own batch.</summary>
    public int Index { get; }

    /// <summary>The result holds only while the store has this version.</summary>
    public long KeysVersion { get; }

    /// <summary>Where it is listed while it runs.</summary>
    public LongScripts? Scripts { get; set; }

    public Exception? Failure { get; private set; }

    /// <summary>The kind of script that a request to kill has ended. Valid once it has run.</summary>
    public ScriptKind Killed => StandIn.IsRefused(0) ? _killing : ScriptKind.None;

    /// <summary>Stops a running script if the batch has the matching SCRIPT KILL or FUNCTION KILL.</summary>
    public void KillIfAsked(CommandBatch batch)
    {
        var running = Stager.Staged.Keyspace.RunningScript;
        for (int i = 0; running != ScriptKind.None && i < batch.Count; i++)
        {
            if (batch[i].Kind != CommandKind.Call || ScriptCommands.KindToKill(batch.CallArguments(i)) != running) continue;
            _killing = running;
            Stop("ERR Script killed by user with SCRIPT KILL...");
        }
    }

    public void Run()
    {
        try
        {
            Scripts?.Add(Stager.Staged.Keyspace, StandIn);
            Stager.TryRun(StandIn, 0, out _);
        }
        catch (Exception e)
        {
            // Anything can be thrown once the shard has given it up: the keys change under it then, or the store closes.
            // One that lacks a script starts again on the actor.
            if (!Stager.Staged.Nested.AwaitsCode) Failure = e;
            StandIn.SetError(0, ShardErrors.Failed);
        }

        Scripts?.Remove(Stager.Staged.Keyspace);
        Settle();
        _mailbox.Post(this);
    }

    /// <summary>Ends it with that error at its next checkpoint. Any thread.</summary>
    public void Stop(string error) => Stager.Staged.StopReason = error;

    /// <summary>Stops and releases it, whether or not a replica is left to get its message.</summary>
    public void Abandon()
    {
        Stop("ERR the command was abandoned");
        Settle();
    }

    /// <summary>Must not be called while it runs.</summary>
    public void Release()
    {
        Stager.Staged.Close();
        StandIn.Release();
    }

    /// <summary>The worker and an abandoning shard race here. The later one releases it.</summary>
    private void Settle()
    {
        if (Interlocked.Exchange(ref _settled, 1) != 0) Release();
    }
}
