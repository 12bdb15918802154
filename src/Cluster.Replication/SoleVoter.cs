namespace Cluster.Replication;

/// <summary>
/// Makes a replica the only voter, in an unsafe recovery ordered by an operator. While the replica is offline, <see cref="State"/> is
/// saved first. Then <see cref="Configuration"/> is appended in the new term. Both are durable before it starts.
/// Invariants:
/// V1 The log only grows. Uncommitted records stay and commit with the first record of the next term.
/// V2 The term is beyond the reach of the excluded voters, so bookmarks and archives can distinguish the two histories.
/// V3 The incarnation was never issued before, so no earlier acknowledgement or promise counts.
/// The excluded nodes must be rejected by their recovery generation (ClusterLineage.L3). Otherwise there would be two leaders.
/// </summary>
internal sealed record SoleVoter(ReplicaState State, Configuration Configuration)
{
    /// <summary>The number of terms that the excluded voters may use before they learn of the recovery.</summary>
    public const long TermStep = 1L << 20;

    /// <summary><paramref name="newest"/> is the newest configuration in the log, committed or not.</summary>
    public static SoleVoter Of(Guid node, in ReplicaState state, Term lastTerm, Configuration newest)
    {
        long incarnation = Math.Max(newest.LastIncarnation, Math.Abs(state.Incarnation)) + 1;
        var term = new Term(Term.Max(state.Term, lastTerm).Value + TermStep);
        return new SoleVoter(new ReplicaState(term, node, incarnation), new Configuration(Lsn.None, [new Member(node, incarnation)], []));
    }

    /// <summary>The replica is already the only voter.</summary>
    public static bool Is(Guid node, in ReplicaState state, Configuration newest) =>
        newest.Voters is [var only] && only == new Member(node, state.Incarnation);
}
