using System.Globalization;
using Cluster.Scenarios.Life.Careless;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Plans;

/// <summary>How the cluster is founded.</summary>
/// <param name="Seed">Decides what the steps leave open, such as which follower is killed.</param>
/// <param name="IsOnLastRelease">The nodes and the applications begin with the last release.</param>
/// <param name="IsFromFiles">Three nodes found it together from seed nodes and HOCON files, and not one with --listen.</param>
/// <param name="HasRegions">Each node names a region.</param>
/// <param name="LeavesKeys">The operator puts off taking the archive's key from the first node, until the cluster advises it.</param>
/// <param name="HasSmallFiles">Files are sealed and merged within minutes, and no reserve keeps writes from meeting a full disk.</param>
/// <param name="HasLease">Leaders read under a lease, and ask no majority.</param>
/// <param name="IsCareless">The operator makes mistakes. The archive is in an object store, and the load is light.</param>
internal sealed record Founding(
    int Seed, bool IsOnLastRelease, bool IsFromFiles, bool HasRegions, bool LeavesKeys, bool HasSmallFiles, bool HasLease,
    bool IsCareless = false)
{
    /// <summary>In the order of the parameters.</summary>
    private static readonly string[] Words =
        ["on-last-release", "from-files", "with-regions", "leaving-keys", "with-small-files", "with-lease", "careless"];

    public static Founding Parse(string line)
    {
        if (line.Split(' ') is not ["found", var seed, .. var words] || words.Except(Words).Any())
            throw new FormatException($"a plan begins with 'found SEED' and any of {string.Join(", ", Words)}, not '{line}'");
        bool[] has = [.. Words.Select(word => words.Contains(word))];
        var founding = new Founding(
            int.Parse(seed, CultureInfo.InvariantCulture), has[0], has[1], has[2], has[3], has[4], has[5], has[6]);
        if (founding.IsFromFiles && (founding.IsOnLastRelease || founding.LeavesKeys))
            throw new FormatException("a cluster from files begins on this build, and no node has its keys");
        return founding;
    }

    public override string ToString()
    {
        bool[] has = [IsOnLastRelease, IsFromFiles, HasRegions, LeavesKeys, HasSmallFiles, HasLease, IsCareless];
        return string.Join(' ', Words.Where((_, at) => has[at]).Prepend($"found {Seed}"));
    }
}

/// <summary>Steps that overlap. After them the cluster settles, and all checks run.</summary>
internal sealed record Round(Step[] Steps)
{
    /// <summary>Only what an operator does on purpose, without any failure.</summary>
    public bool IsPlanned => Steps.All(step => step.Kind.IsPlanned);

    public override string ToString() => string.Join(" + ", Steps.AsEnumerable());
}

/// <summary>A cluster's life. Its text has a line for the founding and for each round. Any step can be left out.</summary>
internal sealed record Plan(Founding Founding, Round[] Rounds)
{
    public IEnumerable<Step> Steps => Rounds.SelectMany(round => round.Steps);

    public static Plan Parse(string text)
    {
        string[] lines = text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var rounds = lines.Skip(1).Select(line => new Round([.. line.Split('+', StringSplitOptions.TrimEntries).Select(Step.Parse)]));
        var plan = new Plan(Founding.Parse(lines.FirstOrDefault("")), [.. rounds]);
        Slip[] slips = [.. plan.Steps.Where(step => step.Kind.Name == Slip.StepName).Select(Slip.Of)];
        if (slips.Length != (plan.Founding.IsCareless ? plan.Steps.Count() : 0))
            throw new FormatException("a plan that is founded 'careless' has only slips, and no other plan has any");
        return plan;
    }

    public override string ToString() => string.Join('\n', Rounds.Select(round => round.ToString()).Prepend(Founding.ToString()));
}
