using Cluster.Shards.Batches;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Execution.Reading;

/// <summary>Evaluated batches whose replies are being read from disk.</summary>
internal sealed class ColdReads(ReplicaContext context, WaitingBatches waiting)
{
    private readonly HashSet<BatchRead> _reads = [];

    public int Count => _reads.Count;

    public bool HasLeaderReads => _reads.Count > 0 && _reads.Any(static read => !read.Term.IsNone);

    /// <summary><paramref name="term"/> is none for a READONLY batch.</summary>
    public void Start(CommandBatch batch, List<ColdValue> values, in ReplyDependency dependency, Term term)
    {
        var read = new BatchRead(context.Store, batch, values.ToArray(), dependency, term, context.Mailbox);
        batch.Progress.IsLate = true;
        Start(read);
    }

    public void Done(BatchRead read)
    {
        // An abandoned read no longer owns its batch.
        if (!_reads.Contains(read) || (read.Damage is { } damage && context.RepairWaits.TryAdd(damage, RetryOf(read)))) return;
        _reads.Remove(read);
        if (read.Failure is { } failure) context.Logger.Error(failure, "reading values from disk has failed");
        read.Finish();
        Reply(read);
    }

    /// <summary>Abandons the reads that depend on leadership and moves their batches to the list.</summary>
    public void TakeLeaderReads(List<CommandBatch> batches)
    {
        foreach (var read in _reads.Where(static read => !read.Term.IsNone).ToArray())
        {
            _reads.Remove(read);
            read.Abandon();
            batches.Add(read.Batch);
        }
    }

    public void Close()
    {
        foreach (var read in _reads)
        {
            read.Abandon();
            read.Batch.RejectAsStopped();
        }

        _reads.Clear();
    }

    private void Start(BatchRead read)
    {
        // Half of the timeout is left for the leadership round and the way back.
        if (read.TryStart(context.Workers, context.Clock, scansEndAt: context.Clock.Now + context.WriteTimeoutMicros / 2)) _reads.Add(read);
        else Reply(read);
    }

    private Action RetryOf(BatchRead read) => () =>
    {
        if (_reads.Remove(read)) Start(read);
    };

    private void Reply(BatchRead read)
    {
        if (read.Dependency.IsNone) read.Batch.Complete();
        else waiting.Add(read.Batch, read.Dependency);
    }
}
