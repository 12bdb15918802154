namespace Cluster.Replication;

/// <summary>
/// What a batch's replies wait for (R7, R10): the commit through Commit, the leader's flush through Flushed, Policy through Level, and
/// finally a confirmation of Leadership. A command that read data needs that data committed and the leadership confirmed. The commit of
/// its own later record proves both.
/// </summary>
internal readonly record struct ReplyDependency(Lsn Commit, Lsn Flushed, bool Leadership, Lsn Level = default, WritePolicy Policy = default)
{
    public static readonly ReplyDependency None;

    public bool IsNone => Commit.IsNone && Flushed.IsNone && Level.IsNone && !Leadership;

    /// <summary>A write that read nothing (SET, FLUSHALL).</summary>
    public static ReplyDependency BlindWrite(Lsn own, WritePolicy policy) => policy.Kind switch
    {
        CommitPolicy.Local => new ReplyDependency(Lsn.None, own, false),
        CommitPolicy.AckN => new ReplyDependency(Lsn.None, Lsn.None, false, own, policy),
        CommitPolicy.All or CommitPolicy.Regions => new ReplyDependency(own, Lsn.None, false, own, policy),
        _ => new ReplyDependency(own, Lsn.None, false),
    };

    /// <summary>
    /// A write that read first (SET NX, DEL). The commit of its record covers the read. Under a policy that does not wait for that commit,
    /// the read keeps its own dependencies.
    /// </summary>
    public static ReplyDependency Write(Lsn own, Lsn seen, WritePolicy policy) => policy.WaitsForCommit
        ? BlindWrite(own, policy)
        : BlindWrite(own, policy) with { Commit = seen, Leadership = true };

    /// <summary>A write whose earlier attempt appended <paramref name="record"/>: it must be committed and meet the policy.</summary>
    public static ReplyDependency Repeat(Lsn record, WritePolicy policy) => BlindWrite(record, policy) with { Commit = record };

    /// <summary>A command that wrote nothing. <paramref name="seen"/> is the highest pending LSN that it read, or none.</summary>
    public static ReplyDependency Look(Lsn seen) => new(seen, Lsn.None, true);

    /// <summary>Combines two dependencies of one batch, which has a single policy.</summary>
    public ReplyDependency And(in ReplyDependency other)
    {
        Invariant.Check(Level.IsNone || other.Level.IsNone || Policy == other.Policy, "a batch has one policy");
        return new ReplyDependency(
            Lsn.Max(Commit, other.Commit),
            Lsn.Max(Flushed, other.Flushed),
            Leadership | other.Leadership,
            Lsn.Max(Level, other.Level),
            Level.IsNone ? other.Policy : Policy);
    }
}
