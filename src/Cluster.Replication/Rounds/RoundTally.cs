namespace Cluster.Replication.Rounds;

/// <summary>
/// Numbers a leader's questions and counts their answers, for one term and configuration (R27). A read takes the number of the next
/// question as its ticket. It is confirmed when enough voters have answered a question with that number or a later one. Not thread-safe.
/// Invariants:
/// I1. A question gets its number when it leaves. So no read joins a question that has left.
/// I2. An answer counts only from a voter of the configuration, with its incarnation, in this term, and to a question of this series.
/// I3. Those voters and the leader are a majority.
/// Whom it asks, and when, affects only the speed (R23). Nothing here survives a crash.
/// </summary>
internal sealed class RoundTally
{
    /// <summary>The unanswered questions to one voter. Further reads gather for the next.</summary>
    public const int QuestionsMax = 4;

    private readonly ulong _series;
    private readonly Term _term;
    private readonly Voter[] _voters;
    private readonly int _needed;
    private long _nextNumber = 1;
    private long _newestTicket;

    /// <summary>From then on, the next round asks all voters, to find the fastest again.</summary>
    private long _asksAllAt;

    public RoundTally(ulong series, Guid self, Term term, Configuration configuration, ReplicaSettings settings)
    {
        _series = series;
        _term = term;
        _voters = [.. configuration.Voters.Where(voter => voter.Node != self).Select(static voter => new Voter(voter))];
        _needed = configuration.Majority - 1;
        Settings = settings;
    }

    public ReplicaSettings Settings { get; }

    /// <summary>The other voters. Methods name one by its index.</summary>
    public int Voters => _voters.Length;

    /// <summary>All tickets up to this are confirmed.</summary>
    public long Confirmed { get; private set; }

    public Guid NodeOf(int voter) => _voters[voter].Member.Node;

    /// <summary>Returns a ticket for all reads that have begun so far.</summary>
    public long NextTicket(long now)
    {
        if (now >= _asksAllAt)
            AskAll(now);
        _newestTicket = _nextNumber;
        return _newestTicket;
    }

    /// <summary>On true the caller queues a question to that voter. It serves all reads that begin before it leaves.</summary>
    public bool TryAsk(int index)
    {
        Voter voter = _voters[index];
        bool isNeeded = _newestTicket > Math.Max(Confirmed, voter.Asked) && !voter.IsSpared;
        if (!isNeeded || voter.IsQueued || voter.Unanswered.Count >= QuestionsMax)
            return false;
        voter.IsQueued = true;
        return true;
    }

    /// <summary>I1: the question to that voter leaves now.</summary>
    public ReadQuestion Depart(int index)
    {
        Voter voter = _voters[index];
        voter.IsQueued = false;
        voter.Asked = _nextNumber++;
        voter.Unanswered.Enqueue(voter.Asked);
        return new ReadQuestion(_series, voter.Asked);
    }

    /// <summary>I2. Late and repeated answers do no harm.</summary>
    public void Count(Guid from, in ReadAnswer answer)
    {
        if (answer.Series != _series || Find(from) is not { } voter || answer.Number >= _nextNumber)
            return;
        while (voter.Unanswered.TryPeek(out long oldest) && oldest <= answer.Number)
            voter.Unanswered.Dequeue();
        if (answer.Term != _term || answer.Incarnation != voter.Member.Incarnation)
        {
            AskOthersThan(voter);
            return;
        }

        voter.Answered = Math.Max(voter.Answered, answer.Number);
        foreach (Voter candidate in _voters)
        {
            if (candidate.Answered > Confirmed && CountAnswersTo(candidate.Answered) >= _needed)
                Confirmed = candidate.Answered;
        }
    }

    /// <summary>The next rounds ask only the voters that have confirmed this ticket.</summary>
    public void SpareSlowerThan(long ticket)
    {
        foreach (Voter voter in _voters)
            voter.IsSpared = voter.Answered < ticket;
    }

    /// <summary>Takes all questions that are under way as lost.</summary>
    public void AskAll(long now)
    {
        _asksAllAt = now + Settings.HeartbeatMicros;
        foreach (Voter voter in _voters)
        {
            voter.IsSpared = false;
            voter.IsQueued = false;
            voter.Asked = voter.Answered;
            voter.Unanswered.Clear();
        }
    }

    private void AskOthersThan(Voter refusing)
    {
        foreach (Voter voter in _voters)
            voter.IsSpared = voter == refusing;
    }

    private int CountAnswersTo(long ticket)
    {
        int answers = 0;
        foreach (Voter voter in _voters)
            answers += voter.Answered >= ticket ? 1 : 0;
        return answers;
    }

    private Voter? Find(Guid node)
    {
        foreach (Voter voter in _voters)
        {
            if (voter.Member.Node == node)
                return voter;
        }

        return null;
    }

    private sealed class Voter(Member member)
    {
        public Member Member => member;

        public Queue<long> Unanswered { get; } = new(QuestionsMax);

        /// <summary>The number of the newest question that has left.</summary>
        public long Asked { get; set; }

        /// <summary>The highest number that it has answered in the leader's term.</summary>
        public long Answered { get; set; }

        /// <summary>A question waits in the link.</summary>
        public bool IsQueued { get; set; }

        public bool IsSpared { get; set; }
    }
}
