using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

/// <summary>
/// A new replica that begins with the leader's log, because that still reaches back, is sent a copy of the shard as much as one that begins with a snapshot: an operator's limit
/// for copies holds for both together. Here are the answers to learners that wait for their share of it. Of the shard's actor, while it leads.
/// </summary>
/// <remarks>
/// Invariant: a learner pays only for what it gains on the log; what clients write meanwhile it gets as every replica does. So it comes closer however small the limit is, and once it
/// follows nothing keeps it waiting, or it would never become a voter. That there is a leader it hears in the heartbeats.
/// </remarks>
internal sealed class LearnerThrottle(CopyThrottle throttle)
{
    /// <summary>An answer by which a learner gains less is none of a copy.</summary>
    private const int GainMin = 64 << 10;

    private readonly List<Copy> _copies = [];

    private sealed class Copy(Guid to, long appended)
    {
        public Guid To { get; } = to;

        /// <summary>How much the log had grown at the last answer.</summary>
        public long Appended { get; set; } = appended;

        /// <summary>Bytes that clients have written since it began, and that it was not sent yet.</summary>
        public long Free { get; set; }

        public bool Gains { get; set; }

        public Effect Answer { get; set; }

        public long AnswerAt { get; set; } = long.MaxValue;
    }

    /// <summary>When <see cref="TryTakeDue"/> has something.</summary>
    public long DueAt
    {
        get
        {
            long due = long.MaxValue;
            foreach (var copy in _copies) due = Math.Min(due, copy.AnswerAt);
            return due;
        }
    }

    /// <summary>True: it is to be answered later. An earlier answer to the same learner is forgotten: it has asked again.</summary>
    public bool TryHold(in Effect answer, long now)
    {
        if (Find(answer.To) is not { } copy) return false;
        copy.AnswerAt = long.MaxValue;
        if (!copy.Gains || throttle.HasRoom(out long wait)) return false;
        (copy.Answer, copy.AnswerAt) = (answer, now + wait);
        return true;
    }

    public bool TryTakeDue(long now, out Effect answer)
    {
        foreach (var copy in _copies)
        {
            if (now < copy.AnswerAt) continue;
            copy.AnswerAt = long.MaxValue;
            answer = copy.Answer;
            return true;
        }

        answer = default;
        return false;
    }

    /// <param name="to">A learner.</param>
    /// <param name="bytes">Of records that it was sent.</param>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    public void Sent(Guid to, int bytes, long appended)
    {
        if (!throttle.IsLimited) return;
        if (Find(to) is not { } copy) _copies.Add(copy = new Copy(to, appended));
        long free = copy.Free + appended - copy.Appended;
        int gained = (int)Math.Max(0, bytes - free);
        (copy.Appended, copy.Free, copy.Gains) = (appended, Math.Max(0, free - bytes), gained >= GainMin);
        throttle.Spend(gained);
    }

    /// <summary>It is a voter now.</summary>
    public void End(Guid to)
    {
        if (Find(to) is { } copy) _copies.Remove(copy);
    }

    public void Clear() => _copies.Clear();

    private Copy? Find(Guid to)
    {
        foreach (var copy in _copies)
        {
            if (copy.To == to) return copy;
        }

        return null;
    }
}
