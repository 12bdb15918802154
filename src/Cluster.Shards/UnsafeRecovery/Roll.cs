namespace Cluster.Shards.UnsafeRecovery;

internal enum RollVerdict
{
    /// <summary>The shard has a leader or can elect one, or another replica has a better claim.</summary>
    Wait,
    Incomplete,

    /// <summary>Acknowledged records may exist nowhere any more.</summary>
    NeedsOperator,
    Continue,
}

/// <summary>The answers of one round of a <see cref="RollCall"/>, and what follows from them (R19). Pure.</summary>
internal sealed class Roll(Guid self, Configuration configuration, RollCallMessage call)
{
    private readonly Dictionary<Guid, RollCallMessage> _answers = new() { [self] = call };

    public RollCallMessage Call => call;

    public IEnumerable<Standing> Standings => _answers.Values.Select(answer => answer.Standing);

    /// <summary>A topology may be outdated, so every node counts that any answer names.</summary>
    public IEnumerable<Guid> Missing =>
        _answers.Values.SelectMany(answer => answer.Nodes).Concat(configuration.Voters.Select(voter => voter.Node)).Except(_answers.Keys);

    public Guid[] LostFolders => [.. _answers.Keys.Where(node => StandingOf(node).IsLost)];

    /// <summary>Every majority that has committed a record contains an intact replica, so the newest log has them all.</summary>
    public bool LosesNothing =>
        configuration.Voters.Where(voter => !StandingOf(voter.Node).CountsAs(voter)).Select(voter => voter.Node)
            .Union(_answers.Keys.Where(node => StandingOf(node).IsInDoubt && !IsReplaced(node))).Count() < configuration.Majority
        && Standings.All(standing => standing.Holding != Holding.LostOnlyFolder);

    /// <summary>The only voter continues like a node alone. A reader that has more than its log does so in its place.</summary>
    private bool IsOnlyCopy => configuration.Voters is [var only]
        && (only.Node == self || (configuration.IsReader(self) && StandingOf(only.Node).Holding == Holding.Log))
        && !_answers.Keys.Any(node => node != self && node != only.Node && StandingOf(node).IsInDoubt);

    public void Add(Guid node, RollCallMessage answer) => _answers[node] = answer;

    public bool YieldsTo(Guid node, Standing other) =>
        other.Holding == Holding.Active || (other.Holding == Holding.Log && Claim(node, other).CompareTo(Claim(self, call.Standing)) > 0);

    public RollVerdict Judge() =>
        _answers.Any(answer => YieldsTo(answer.Key, answer.Value.Standing) || CanBeElected(answer.Value)) ? RollVerdict.Wait
        : Missing.Any() ? RollVerdict.Incomplete
        : LosesNothing || IsOnlyCopy || Standings.Any(standing => standing.AcceptsLoss) ? RollVerdict.Continue
        : RollVerdict.NeedsOperator;

    private static (long Term, long Lsn) EndOf(Standing standing) => (standing.LastTerm.Value, standing.Last.Value);

    /// <summary>Equal logs have the same configuration, so all replicas order the claims alike.</summary>
    private ((long, long) End, bool IsVoter, bool IsIntact, Guid Node) Claim(Guid node, Standing standing) =>
        (EndOf(standing), configuration.IsVoter(node), standing.Incarnation > 0, node);

    /// <summary>This log has given it a newer incarnation, so it has everything that the lost one helped to commit.</summary>
    private bool IsReplaced(Guid node) =>
        configuration.TryFind(node, out var member) && member.Incarnation > Math.Abs(StandingOf(node).Incarnation);

    private Standing StandingOf(Guid node) => _answers.GetValueOrDefault(node)?.Standing ?? default;

    private bool CanBeElected(RollCallMessage candidate) => candidate.Electorate.Length < 2 * candidate.Electorate.Count(
        voter => StandingOf(voter.Node).CountsAs(voter) && EndOf(StandingOf(voter.Node)).CompareTo(EndOf(candidate.Standing)) <= 0);
}
