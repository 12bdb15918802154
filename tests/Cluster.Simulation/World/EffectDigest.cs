using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>
/// A hash of every effect of every Raft core in a run, with its time, its replica and all its fields. It is the same in every process, so
/// two builds can be compared: a change that keeps the behaviour keeps each seed's digest.
/// </summary>
internal sealed class EffectDigest
{
    public ulong Value { get; private set; }

    public void Add(long now, SimulatedReplica replica, in Effect effect)
    {
        Add(now, replica.Node.Index, replica.Shard.Index);
        Add((long)effect.Kind, (long)effect.Role, (long)effect.Cause, (long)effect.Loss, effect.MaxBytes, effect.Ticket);
        Add(effect.Term.Value, effect.Lsn.Value, effect.Oldest.Value, effect.Head.Value, (long)effect.OwnDigest, (long)effect.LeaderDigest);

        // The hash code of a record struct covers its internal fields too. It has no random seed, unless a field is a string or an array.
        Add(effect.To.GetHashCode(), effect.Leader.GetHashCode(), effect.State.GetHashCode());
        Add((effect.PullAnswer with { TermStarts = null, Timeline = null }).GetHashCode());
        Add(effect.PullAnswer.TermStarts);
        Add(effect.PullAnswer.Timeline);
        if (effect.Message is { } message)
            Add(message.GetType().Name.Length, message.GetHashCode());
        if (effect.Snapshot is { } snapshot)
            Add(snapshot.Lsn.Value, snapshot.Term.Value);
        if (effect.Configuration is { } configuration)
            Add(configuration);
    }

    public void Add(params ReadOnlySpan<long> values)
    {
        foreach (long value in values)
            Value = ulong.RotateLeft((Value ^ (ulong)value) * 0x9E3779B97F4A7C15, 29);
    }

    private void Add(TermStart[]? starts)
    {
        Add(starts?.Length ?? -1);
        foreach (TermStart start in starts ?? [])
            Add(start.Term.Value, start.First.Value);
    }

    private void Add(Configuration configuration)
    {
        Add(configuration.Lsn.Value, configuration.Voters.Length, configuration.Promoting, configuration.LastIncarnation);
        foreach (Member member in configuration.Voters.AddRange(configuration.Learners))
            Add(member.GetHashCode());
    }
}
