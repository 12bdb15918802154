using Cluster.Shards.Replica;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Shards.Followers.Repair;

/// <summary>Answers the repair queries of other replicas, one at a time. A query that is dropped is asked again.</summary>
internal sealed class RepairSource(FileRepair files, RepairWork work, Action<Guid, IShardMessage> send)
{
    private const int WaitingMax = 32;

    /// <summary>The first one stays here while it is being answered, so that its repetition is dropped.</summary>
    private readonly Queue<(Guid From, RepairQuery Query)> _waiting = new();

    private bool _isWorking;

    /// <summary>When the last query came, in monotonic µs.</summary>
    public long? AskedAt { get; private set; }

    public void Receive(Guid from, RepairQuery query, long now)
    {
        AskedAt = now;
        if (_waiting.Count < WaitingMax && !_waiting.Contains((from, query))) _waiting.Enqueue((from, query));
        AnswerNext();
    }

    public void Close() => _waiting.Clear();

    private void AnswerNext()
    {
        if (_isWorking || !_waiting.TryPeek(out var next)) return;
        RepairAnswer? answer = null;
        _isWorking = work.TryRun(() => answer = files.Answer(next.Query), () =>
        {
            _isWorking = false;
            _waiting.TryDequeue(out _);
            if (answer is not null) send(next.From, new RepairReply(answer));
            AnswerNext();
        });
    }
}
