using Cluster.Actors.Shards.Core;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>The follower's side of a pull. It holds the leader's reply for one turn, while the core decides what to do with it.</summary>
internal sealed class Follower(ReplicaContext context, Freshness freshness, Resync resync)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly RecordReceiver _records = new(context.Store);
    private PullAnswerMessage? _answer;
    private long _askedAt;

    public void Receive(Guid from, PullAnswerMessage answer, long now)
    {
        (_answer, _askedAt) = (answer, freshness.AskedAt(from, answer.Answer));
        _core.Receive(from, answer.Answer, now);
    }

    /// <summary>Appends all records of the reply or none.</summary>
    public void Append(in PullAnswer answer, long now)
    {
        string? damage;
        try
        {
            if (_records.TryAppend(answer, _answer?.Bytes, _core, out damage))
            {
                context.Store.RequestFlush();
                _core.RecordsAppended(context.Store.LastLsn, now);
                return;
            }
        }
        catch (DigestMismatchException differs)
        {
            _core.DigestDiffers(differs.Lsn, differs.Actual, differs.Expected);
            return;
        }

        if (damage is not null)
        {
            context.Cell.Counters.ApplyError();
            context.Journal.Error(null, $"records after LSN {answer.After.Value} were rejected: {damage}");
        }

        _core.RecordsRefused(now, _records.KeepsParts);
    }

    public void StorePart(in PullAnswer answer) => _records.StorePart(answer, _answer?.Bytes);

    public void DropParts() => _records.Clear();

    /// <summary>Called after the effects of the turn.</summary>
    public void EndAnswer(long now)
    {
        if (_answer is not { } answer) return;
        _answer = null;
        freshness.Answered(answer.Answer.Commit, _askedAt);
        resync.Answered(answer.Answer, now);
        answer.Release();
    }
}
