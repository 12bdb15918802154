namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// Unanswered batches of closed streams. They may have been appended, so they are never sent again. Each ends with a late reply, a definite
/// rejection, or a timeout.
/// </summary>
internal sealed class ForwardDoubts(int shard)
{
    private readonly List<Doubt> _doubts = [];

    private readonly record struct Doubt(CommandBatch Batch, long Stream, long Number, long Term, long GiveUpAt);

    public int Count => _doubts.Count;

    public void Add(CommandBatch batch, long stream, long number, long term) =>
        _doubts.Add(new Doubt(batch, stream, number, term, long.MaxValue));

    /// <summary>Whether one that was added at index <paramref name="from"/> or later belongs to that lane.</summary>
    public bool HasLane(int from, object? lane)
    {
        for (int i = from; i < _doubts.Count; i++)
            if (ReferenceEquals(_doubts[i].Batch.Owner?.Lane, lane)) return true;
        return false;
    }

    public CommandBatch? Take(long stream, long number)
    {
        for (int i = 0; i < _doubts.Count; i++)
        {
            if (_doubts[i].Stream != stream || _doubts[i].Number != number) continue;
            var batch = _doubts[i].Batch;
            _doubts.RemoveAt(i);
            return batch;
        }

        return null;
    }

    /// <summary>A newer leader is known. An older one replies soon or never.</summary>
    public void GiveUpOlderTerms(long term, long at)
    {
        for (int i = 0; i < _doubts.Count; i++)
            if (_doubts[i].Term < term && at < _doubts[i].GiveUpAt) _doubts[i] = _doubts[i] with { GiveUpAt = at };
    }

    /// <summary>These were not accepted. They are not sent again, because later batches of their connection may be in flight.</summary>
    public void Refuse(long stream, long firstNumber)
    {
        for (int i = _doubts.Count - 1; i >= 0; i--)
        {
            if (_doubts[i].Stream != stream || _doubts[i].Number < firstNumber) continue;
            var batch = _doubts[i].Batch;
            _doubts.RemoveAt(i);
            batch.Reject(ShardErrors.LeaderChanged);
        }
    }

    public void Tick(long now, long timeoutMicros)
    {
        for (int i = _doubts.Count - 1; i >= 0; i--)
        {
            var doubt = _doubts[i];
            if (now < doubt.GiveUpAt && now - doubt.Batch.Progress.SubmittedAt < timeoutMicros) continue;
            _doubts.RemoveAt(i);
            GiveUp(doubt.Batch, shard, doubt.Term);
        }
    }

    public void GiveUpAll()
    {
        foreach (var doubt in _doubts) GiveUp(doubt.Batch, shard, doubt.Term);
        _doubts.Clear();
    }

    /// <summary>No reply arrived. Writes have an unknown outcome, and reads are rejected.</summary>
    public static void GiveUp(CommandBatch batch, int shard, long term)
    {
        batch.Replies.Clear();
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch[i].IsWrite) batch.Replies.SetUnknown(i, shard, term, 0);
            else batch.Replies.SetError(i, ShardErrors.NotAccepted);
        }

        batch.Complete();
    }
}
