namespace Cluster.Replication.Leading;

/// <summary>
/// A leader's knowledge of the other members, and what a majority of the voters has reached. It is Raft's matchIndex, with echoes beside.
/// Invariants:
/// I1. It lists the other members of the newest configuration, each with its incarnation there. No other sender counts (R5).
/// I2. Only voters form a majority. The leader is one of them only while the newest configuration says so (R9).
/// </summary>
internal sealed class ProgressTracker(LocalReplica replica)
{
    /// <summary>The most records that a voter may lack and still be near.</summary>
    private const long NearRecords = 1024;

    public MemberProgress[] Members { get; private set; } = [];

    /// <summary>The highest LSN that is durable on a majority.</summary>
    public Lsn MajorityDurable => new(MajorityOf(static member => member.Durable.Value, replica.Log.Flushed.Value));

    /// <summary>The highest stamp that a majority has echoed. MaxValue if the leader is a majority by itself.</summary>
    public long MajorityEcho => MajorityOf(static member => member.Echo, long.MaxValue);

    /// <summary>Lists the members of the newest configuration. Those that remain keep their progress.</summary>
    public void Register()
    {
        Configuration configuration = replica.Log.Configuration;
        var members = new List<MemberProgress>(configuration.Voters.Length + configuration.Learners.Length);
        foreach (Member member in configuration.Voters.AddRange(configuration.Learners))
        {
            if (member.Node == replica.Id)
                continue;
            MemberProgress progress = Find(member.Node, member.Incarnation) ?? new MemberProgress(member, new PullWindow(replica.Settings));
            progress.IsVoter = configuration.IsVoter(member.Node);
            progress.IsReader = configuration.IsReader(member.Node);
            progress.IsSpared = false;
            members.Add(progress);
        }

        Members = [.. members];
    }

    public MemberProgress? Find(Guid node)
    {
        foreach (MemberProgress member in Members)
        {
            if (member.Member.Node == node)
                return member;
        }

        return null;
    }

    /// <summary>I1: null unless the node is a member in exactly this incarnation.</summary>
    public MemberProgress? Find(Guid node, long incarnation) =>
        Find(node) is { } member && member.Member.Incarnation == incarnation ? member : null;

    public MemberProgress? FindVoter(Guid node) => Find(node) is { IsVoter: true } voter ? voter : null;

    /// <summary>It has echoed a stamp of the last election timeout.</summary>
    public bool IsHeard(MemberProgress member, long now) => member.Echo > 0 && now - member.Echo < replica.Settings.ElectionTimeoutMicros;

    /// <inheritdoc cref="ReplicaCore.IsNear"/>
    public bool IsNear(Guid node, long now) =>
        FindVoter(node) is { } voter && IsHeard(voter, now) && replica.Log.Last - voter.Durable <= NearRecords;

    /// <summary>Of the voters that are heard, the one with the most durable records.</summary>
    public MemberProgress? BestSuccessor(long now)
    {
        MemberProgress? best = null;
        foreach (MemberProgress member in Members)
        {
            if (member.IsVoter && IsHeard(member, now) && (best is null || member.Durable > best.Durable))
                best = member;
        }

        return best;
    }

    /// <summary>The highest LSN that is durable on that many voters besides the leader. None if there are fewer.</summary>
    public Lsn DurableAtOthers(int count)
    {
        Span<long> values = stackalloc long[64];
        int others = 0;
        foreach (MemberProgress member in Members)
        {
            if (member.IsVoter)
                InsertDescending(values, others++, member.Durable.Value);
        }

        return count == 0 ? replica.Log.Last : count <= others ? new Lsn(values[count - 1]) : Lsn.None;
    }

    /// <summary>The highest value that a majority of voters has reached. <paramref name="own"/> is the leader's.</summary>
    private long MajorityOf(Func<MemberProgress, long> value, long own)
    {
        Span<long> values = stackalloc long[64];
        int count = 0;
        if (replica.IsVoter)
            values[count++] = own;
        foreach (MemberProgress member in Members)
        {
            if (member.IsVoter)
                InsertDescending(values, count++, value(member));
        }

        return values[replica.Log.Configuration.Majority - 1];
    }

    /// <summary>An insertion sort: there are seven voters at most in practice.</summary>
    private static void InsertDescending(Span<long> values, int count, long value)
    {
        int at = count;
        while (at > 0 && values[at - 1] < value)
        {
            values[at] = values[at - 1];
            at--;
        }

        values[at] = value;
    }
}
