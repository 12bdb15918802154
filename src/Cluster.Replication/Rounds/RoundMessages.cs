namespace Cluster.Replication.Rounds;

/// <summary>Asks in which term a replica is. The link of that replica's node answers it (R27).</summary>
/// <param name="Series">Random for each <see cref="RoundTally"/>, so that no answer counts for the question of an earlier one.</param>
internal readonly record struct ReadQuestion(ulong Series, long Number) : IShardMessage;

/// <summary>What the replica had published when the question arrived.</summary>
internal readonly record struct ReadAnswer(ulong Series, long Number, Term Term, long Incarnation) : IShardMessage;

/// <summary>What a running replica lets its node's links say for it. It has voted in no later term, not even for itself (R28).</summary>
/// <param name="Incarnation">0 if the replica does not count.</param>
internal sealed record PublishedTerm(Term Term, long Incarnation)
{
    /// <summary>No replica runs.</summary>
    public static readonly PublishedTerm None = new(Term.None, 0);

    public ReadAnswer AnswerTo(in ReadQuestion question) => new(question.Series, question.Number, Term, Incarnation);
}
