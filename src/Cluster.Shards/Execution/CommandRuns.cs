using Cluster.Commands.Execution;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution;

/// <summary>
/// Stages consecutive data commands or scripts of a batch together (C21). They share one record, and each page is read and written once.
/// A run is only an attempt. If anything unusual happens, it is dropped and its commands are evaluated one by one, so a run needs no rules
/// of its own for errors.
/// </summary>
internal sealed class CommandRuns(BatchAppender appender, StagedKeys staged, HybridClock clock)
{
    public const int CommandsMax = 64;

    /// <summary>Arguments of a larger command gain nothing from a run.</summary>
    private const int RunCommandBytesMax = 4096;

    /// <summary>A run holds all its pages until it ends, and is evaluated twice if it runs out of steps. Both grow with this.</summary>
    private const int RunArgumentsMax = 512;

    /// <summary>A script's arguments are its name, the number of its keys, and the keys.</summary>
    private const int FirstKeyOfScript = 3;

    /// <summary>The end of the run that begins at that command. They share kind and database, and all read or all write.</summary>
    public int EndOf(CommandBatch batch, int from, out RunKind kind)
    {
        kind = RunKind.None;
        if (batch[from].Kind != CommandKind.Call || from == batch.Count - 1) return from;
        kind = RunKindOf(batch, from, out int arguments);
        if (kind == RunKind.None) return from;
        int end = from + 1;
        for (; end < batch.Count && end - from < CommandsMax; end++)
        {
            if (batch[end].IsWrite != batch[from].IsWrite || RunKindOf(batch, end, out int count) != kind) break;
            if (batch[end].Database != batch[from].Database || (arguments += count) > RunArgumentsMax) break;
        }

        return end;
    }

    /// <summary>
    /// Commands that write strings stay apart, so that a change feed shows each of their values. So do scripts while clients cache: a
    /// record's invalidations would follow the reads and messages of its later scripts.
    /// </summary>
    private RunKind RunKindOf(CommandBatch batch, int index, out int count)
    {
        count = 0;
        if (batch[index] is not { Kind: CommandKind.Call, ValueLength: <= RunCommandBytesMax } || batch.Replies.IsAnswered(index))
            return RunKind.None;
        var arguments = batch.Arguments.CallArguments(index);
        count = arguments.Count;
        return DataCommands.Find(arguments[0]) switch
        {
            {
                Keys.IsSingle: true,
                Group: CommandGroup.Hash or CommandGroup.List or CommandGroup.Set or CommandGroup.SortedSet or CommandGroup.Stream
                    or CommandGroup.Json,
            } when count > 1 => RunKind.Collections,
            { Group: CommandGroup.Scripting, Keys.CountAt: > 0 } when count > FirstKeyOfScript
                && (batch[index].Flags & CommandFlags.ReportsReads) == 0 && appender.Events?.Broker.IsTracked != true => RunKind.Scripts,
            _ => RunKind.None,
        };
    }

    /// <summary>
    /// Returns the first command that is left. That is <paramref name="from"/>, with nothing changed, if the commands must be evaluated
    /// one by one. Some may be deferred then.
    /// </summary>
    public int Evaluate(CommandBatch batch, RunKind kind, int from, int end, ref ReplyDependency dependency)
    {
        int replyLength = batch.Replies.Length;
        appender.Stager.Open(KeyView.Newest, batch, clock.Now);
        try
        {
            if (!(kind == RunKind.Scripts ? TryRunScripts(batch, from, ref end, out var own) : TryRunCommands(batch, from, end, out own)))
                return Drop();
            int last = end - 1;
            own = appender.AppendStaged(batch, last, appender.Stager, own, isRun: true);
            if (batch.IsRefused(last) || batch.Replies.IsDeferred(last)) return Drop();
            staged.Nested.ReportDenials(batch);
            if (batch[last].AppendedLsn != 0) batch.Replies.ShareRecord(from, last);
            // A command that may have seen an earlier one's write has seen pending data. It waits for the commit under every policy.
            if (staged.HasReadWrites) own = own.And(ReplyDependency.Look(new Lsn(batch[last].AppendedLsn)));
            dependency = dependency.And(own);
            return end;
        }
        catch (CommandInterruptedException)
        {
            staged.TakeMissing()?.Release();
            return Drop();
        }
        finally
        {
            staged.Keyspace.KeepsOpen = false;
            staged.Close();
        }

        int Drop()
        {
            batch.Replies.TakeBackReplies(from, end, replyLength);
            return from;
        }
    }

    private bool TryRunCommands(CommandBatch batch, int from, int end, out ReplyDependency own)
    {
        own = ReplyDependency.None;
        var key = batch.Arguments.CallArguments(from)[1];
        for (int i = from; i < end; i++)
        {
            bool wasOpen = staged.Keyspace.KeepsOpen;
            staged.HasReadWrites |= wasOpen;
            var nextKey = i + 1 < end ? batch.Arguments.CallArguments(i + 1)[1] : default;
            staged.Keyspace.KeepsOpen = i + 1 < end && key.SequenceEqual(nextKey);
            if (!TryRunPart(batch, i, out own)) return false;
            if (wasOpen) staged.Accesses.NoteReuse(batch[i].Database, key);
            key = nextKey;
        }

        return true;
    }

    /// <summary>
    /// Each script sees its own time. The run ends with a script that writes a string or deletes a key, which the next could hide, or that
    /// logs a line, which a dropped run would repeat.
    /// </summary>
    private bool TryRunScripts(CommandBatch batch, int from, ref int end, out ReplyDependency own)
    {
        own = ReplyDependency.None;
        for (int i = from; i < end; i++)
        {
            staged.ClusterTime = clock.Now;
            if (!TryRunPart(batch, i, out own)) return false;
            if (staged.Writes.HasStringOrDelete || staged.Keyspace.Scripts.HasLogLines) end = i + 1;
        }

        return true;
    }

    /// <summary>The replies of a run share the room that a record has for them (C20).</summary>
    private bool TryRunPart(CommandBatch batch, int index, out ReplyDependency own)
    {
        own = ReplyDependency.None;
        return appender.Limiter.Admits(batch, index) && appender.Stager.TryRun(batch, index, out own) && !batch.IsRefused(index)
            && (batch.Replies.Length <= ReplyAllowance.BytesMax || !batch[index].IsWrite);
    }

    public enum RunKind
    {
        None,
        Collections,
        Scripts,
    }
}
