using Cluster.Actors.Shards.Core;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

// C21: consecutive data commands of a batch are staged together. They share one record, and each page is read and written once.
// A run is only an attempt. If anything unusual happens, it is dropped and its commands are evaluated one by one.
internal sealed partial class CommandEvaluator
{
    private const int RunCommandsMax = 64;

    /// <summary>Arguments of a larger command gain nothing from a run.</summary>
    private const int RunCommandBytesMax = 4096;

    /// <summary>A run holds all its pages until it ends, and is evaluated twice if it runs out of steps. Both grow with this.</summary>
    private const int RunArgumentsMax = 512;

    /// <summary>The end of the run that begins at that command. A run has only reads or only writes.</summary>
    private int EndOfRun(CommandBatch batch, int from)
    {
        if (batch[from].Kind != CommandKind.Call || from == batch.Count - 1 || _fetched is not null || Finished is not null) return from;
        int end = from;
        for (int arguments = 0; end < batch.Count && end - from < RunCommandsMax; end++)
        {
            if (batch[end].IsWrite != batch[from].IsWrite || !MayJoin(batch, end)) break;
            if ((arguments += batch.CallArguments(end).Count) > RunArgumentsMax) break;
        }

        return end;
    }

    /// <summary>Commands that write strings stay apart, so that a change feed shows each of their values.</summary>
    private bool MayJoin(CommandBatch batch, int index) =>
        batch[index] is { Kind: CommandKind.Call, ValueLength: <= RunCommandBytesMax } && !batch.IsAnswered(index)
        && batch.CallArguments(index) is { Count: > 1 } arguments
        && _nested.Find(arguments[0]) is
        {
            Keys.IsSingle: true,
            Group: CommandGroup.Hash or CommandGroup.List or CommandGroup.Set or CommandGroup.SortedSet or CommandGroup.Stream,
        };

    /// <summary>
    /// Lets the processor fetch what the next commands will read: the buckets of the collection that is open, or else their heads. That a
    /// command's member is its second argument, or the last for a sorted set, is only a guess. Returns the first command that is left.
    /// </summary>
    private int Announce(CommandBatch batch, int from, int end, bool isOpen)
    {
        end = Math.Min(end, from + ShardStore.PrefetchMax);
        if (isOpen && Keyspace.KeptOpen is null or { Table.IsInline: true }) return end;
        for (int i = from; i < end; i++)
        {
            var arguments = batch.CallArguments(i);
            if (!isOpen || Keyspace.KeptOpen is not { } open || !arguments[1].SequenceEqual(batch.CallArguments(from)[1]))
                _staged.Expect(arguments[1]);
            else if (arguments.Count > 2) open.Table.Expect(arguments[open.Type == KeyType.SortedSet ? arguments.Count - 1 : 2]);
        }

        _staged.Prefetch();
        return end;
    }

    /// <summary>Returns false, with nothing changed, if the commands must be evaluated one by one. Some may be deferred then.</summary>
    private bool TryEvaluateRun(CommandBatch batch, int from, int end, ref ReplyDependency dependency)
    {
        int replyLength = batch.ReplyLength, last = end - 1;
        Open(KeyView.Newest, batch, _clock.Now);
        try
        {
            var own = ReplyDependency.None;
            for (int i = from, announced = from; i < end; i++)
            {
                bool isOpen = Keyspace.KeepsOpen;
                Keyspace.KeepsOpen = i < last && batch.CallArguments(i)[1].SequenceEqual(batch.CallArguments(i + 1)[1]);
                if (i >= announced && (isOpen || !Keyspace.KeepsOpen)) announced = Announce(batch, i, end, isOpen);
                if (!Limiter.Admits(batch, i) || !TryRunStaged(batch, i, out own) || batch.IsRefused(i)) return Drop();
            }

            own = AppendStaged(batch, last, this, own);
            if (batch.IsRefused(last)) return Drop();
            if (batch[last].AppendedLsn != 0) batch.ShareRecord(from, last);
            dependency = dependency.And(own);
            return true;
        }
        catch (CommandInterruptedException)
        {
            _staged.Missing?.Release();
            _staged.Missing = null;
            return Drop();
        }
        finally
        {
            Keyspace.KeepsOpen = false;
            _staged.Close();
        }

        bool Drop()
        {
            batch.TakeBackReplies(from, end, replyLength);
            return false;
        }
    }
}
