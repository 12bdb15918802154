using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

/// <summary>Applies the operator's copy limit to learners that catch up from the log, by delaying the replies to their pulls.</summary>
/// <remarks>
/// Invariant: a learner is charged only for what it gains on the log. New writes are free. So it catches up under any limit and can become
/// a voter. The leader's heartbeats continue while it waits.
/// </remarks>
internal sealed class LearnerThrottle(CopyThrottle throttle)
{
    /// <summary>A smaller gain counts as ordinary replication.</summary>
    private const int GainMin = 64 << 10;

    private readonly List<Copy> _copies = [];

    private sealed class Copy(Guid to, long appended)
    {
        public Guid To { get; } = to;

        /// <summary>How much the log had grown at the last answer.</summary>
        public long Appended { get; set; } = appended;

        /// <summary>Bytes that clients have written since the copy began and that the learner has not received yet.</summary>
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

    /// <summary>Returns true if the reply is delayed. It replaces an earlier delayed reply to the same learner.</summary>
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
