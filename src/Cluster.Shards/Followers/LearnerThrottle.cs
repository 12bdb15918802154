using Cluster.Shards.Replica;

namespace Cluster.Shards.Followers;

/// <summary>Applies the operator's copy limit to learners that catch up from the log, by delaying the replies to their pulls.</summary>
/// <remarks>
/// Invariant: a learner is charged only for what it gains on the log. New writes are free. So it catches up under any limit and can become
/// a voter. The leader's heartbeats continue while it waits.
/// </remarks>
internal sealed class LearnerThrottle(CopyThrottle throttle)
{
    /// <summary>A smaller gain counts as ordinary replication.</summary>
    private const int GainMin = 64 << 10;

    /// <summary>For each learner, the log's growth that has paid for earlier replies, and whether the last one has gained.</summary>
    private readonly Dictionary<Guid, (long Appended, bool Gains)> _copies = [];

    private readonly List<(long At, Effect Answer)> _held = [];

    /// <summary>When <see cref="TryTakeDue"/> has something.</summary>
    public long DueAt => _held.Count == 0 ? long.MaxValue : _held.Min(static held => held.At);

    /// <summary>Returns true if the reply is delayed. It replaces an earlier delayed reply to the same learner.</summary>
    public bool TryHold(in Effect answer, long now)
    {
        if (_held.Count > 0) Drop(answer.To);
        if (!_copies.GetValueOrDefault(answer.To).Gains || throttle.HasRoom(out long wait)) return false;
        _held.Add((now + wait, answer));
        return true;
    }

    public bool TryTakeDue(long now, out Effect answer)
    {
        answer = default;
        for (int i = 0; i < _held.Count; i++)
        {
            if (now < _held[i].At) continue;
            answer = _held[i].Answer;
            _held.RemoveAt(i);
            return true;
        }

        return false;
    }

    /// <param name="to">A learner.</param>
    /// <param name="bytes">Of records that it was sent.</param>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    public void Sent(Guid to, int bytes, long appended)
    {
        if (!throttle.IsLimited) return;
        long used = _copies.TryGetValue(to, out var copy) ? copy.Appended : appended;
        int free = (int)Math.Clamp(appended - used, 0, bytes);
        _copies[to] = (used + free, bytes - free >= GainMin);
        throttle.Spend(bytes - free);
    }

    /// <summary>It is a voter now.</summary>
    public void End(Guid to)
    {
        if (_copies.Remove(to)) Drop(to);
    }

    private void Drop(Guid to) => _held.RemoveAll(held => held.Answer.To == to);
}
