using System.Globalization;

namespace Cluster.Actors.Topology;

/// <summary>
/// The feature levels that a build supports: it understands their messages and needs nothing from higher ones. Files from lower levels stay
/// readable, because file formats have their own versions.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FeatureRange(int Lowest, int Highest)
{
    /// <summary>Raise the lowest when support for a level is dropped.</summary>
    public static readonly FeatureRange OfThisBuild = new(Features.FirstLevel, Features.HighestLevel);

    /// <summary>The range of a node that reports no levels.</summary>
    public static readonly FeatureRange Unsaid = new(Features.FirstLevel, Features.FirstLevel);

    /// <summary>Makes a process act as an older build, such as 1-1, for tests of mixed clusters.</summary>
    public const string Variable = "CLUSTER_FEATURE_LEVELS";

    /// <exception cref="FormatException">The variable is not a range within this build's.</exception>
    public static FeatureRange OfThisProcess()
    {
        string? text = Environment.GetEnvironmentVariable(Variable);
        if (string.IsNullOrEmpty(text)) return OfThisBuild;
        string[] ends = text.Split('-');
        return ends.Length == 2 && int.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out int lowest)
            && int.TryParse(ends[1], NumberStyles.None, CultureInfo.InvariantCulture, out int highest)
            && lowest <= highest && OfThisBuild.Contains(lowest) && OfThisBuild.Contains(highest)
            ? new FeatureRange(lowest, highest)
            : throw new FormatException(
                $"{Variable}: expected two levels within {OfThisBuild}, like {OfThisBuild.Lowest}-{OfThisBuild.Lowest}, got '{text}'");
    }

    /// <summary>Whether a build with this range knows the feature.</summary>
    internal bool Knows(Feature feature) => Highest >= Features.LevelOf(feature);

    public bool Contains(int level) => level >= Lowest && level <= Highest;

    /// <summary>Why a node with this range cannot run at the required level, and what to do; null if it can.</summary>
    public string? Refusal(string node, int required)
    {
        if (Contains(required)) return null;
        string cause = $"{node} supports feature levels {this}, but the cluster is at level {required}";
        return required > Highest
            ? $"{cause}, which cannot be lowered: start {node} with a build that supports level {required} (see `cluster version`)"
            : $"{cause}: start {node} with the same build as the others, upgrade all nodes to a build that supports levels {required} and "
                + $"{Lowest}, then run `cluster level raise`";
    }

    /// <summary>
    /// Rejects only a build that is too old. The caller's topology may be stale and levels only rise, so a low level proves nothing.
    /// </summary>
    public string? RefusalOfOlder(string node, int required) => required > Highest ? Refusal(node, required) : null;

    public override string ToString() => $"{Lowest} to {Highest}";
}
