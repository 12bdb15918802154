using System.Globalization;

namespace Cluster.Actors.Topology;

/// <summary>
/// The levels at which a build can run: it understands what nodes say to each other at them, and can do without what begins above. Files of lower levels than the lowest stay readable: their formats have
/// versions of their own.
/// </summary>
public sealed record FeatureRange(int Lowest, int Highest)
{
    /// <summary>Raised with the newest of <see cref="FeatureLevels"/>; the lowest when it gives up speaking as at that level.</summary>
    public static readonly FeatureRange OfThisBuild = new(FeatureLevels.First, FeatureLevels.SystemKeys);

    /// <summary>Of a node that says nothing of levels.</summary>
    public static readonly FeatureRange Unsaid = new(FeatureLevels.First, FeatureLevels.First);

    /// <summary>For tests of mixed clusters: a process takes itself for an older build, e.g. 1-1.</summary>
    public const string Variable = "CLUSTER_FEATURE_LEVELS";

    /// <exception cref="FormatException">The variable names no part of what this build can.</exception>
    public static FeatureRange OfThisProcess()
    {
        string? text = Environment.GetEnvironmentVariable(Variable);
        if (string.IsNullOrEmpty(text)) return OfThisBuild;
        string[] ends = text.Split('-');
        return ends.Length == 2 && int.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out int lowest) && int.TryParse(ends[1], NumberStyles.None, CultureInfo.InvariantCulture, out int highest)
            && lowest <= highest && OfThisBuild.Contains(lowest) && OfThisBuild.Contains(highest)
            ? new FeatureRange(lowest, highest)
            : throw new FormatException($"{Variable}: expected two levels within {OfThisBuild}, like {OfThisBuild.Lowest}-{OfThisBuild.Lowest}, got '{text}'");
    }

    public bool Contains(int level) => level >= Lowest && level <= Highest;

    /// <summary>Why a node of this range has no place in a cluster that requires the level, and what to do; null if it has.</summary>
    public string? Refusal(string node, int required)
    {
        if (Contains(required)) return null;
        string cause = $"{node} runs at the feature levels {this}, and the cluster is at {required}, for good";
        return required > Highest
            ? $"{cause}: start {node} with a build that `cluster version` says to run at {required}"
            : $"{cause} until it is raised: start {node} with the build of the others, give all of them one that runs at {required} and at {Lowest}, and then `cluster level raise`";
    }

    /// <summary>As above, but only for a build that is too old. Who asks may be behind himself, and levels never fall: a low one that he has heard of says nothing.</summary>
    public string? RefusalOfOlder(string node, int required) => required > Highest ? Refusal(node, required) : null;

    public override string ToString() => $"{Lowest} to {Highest}";
}
