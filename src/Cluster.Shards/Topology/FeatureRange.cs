using System.Globalization;

namespace Cluster.Shards.Topology;

/// <summary>
/// The feature levels at which a build runs beside other nodes: it understands their messages and needs nothing from higher ones. It also
/// opens the folder of a lower level, after a <see cref="FullStop"/>.
/// </summary>
internal sealed record FeatureRange(int Lowest, int Highest)
{
    public static readonly FeatureRange OfThisBuild = new(Features.BaseLevel, Features.HighestLevel);

    /// <summary>The range of a node that reports no levels.</summary>
    public static readonly FeatureRange Unsaid = new(Features.FirstLevel, Features.FirstLevel);

    /// <summary>Makes a process act as an older build, such as 10-10, for tests of mixed clusters.</summary>
    public const string Variable = "CLUSTER_FEATURE_LEVELS";

    /// <exception cref="FormatException">The variable is not a range within this build's.</exception>
    public static FeatureRange OfThisProcess()
    {
        string? text = Environment.GetEnvironmentVariable(Variable);
        if (string.IsNullOrEmpty(text)) return OfThisBuild;
        string[] ends = text.Split('-');
        // Older builds read the same variable, and begin at a lower level.
        return ends.Length == 2 && int.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out int lowest)
            && int.TryParse(ends[1], NumberStyles.None, CultureInfo.InvariantCulture, out int highest)
            && lowest <= highest && OfThisBuild.Contains(highest)
            ? new FeatureRange(Math.Max(lowest, OfThisBuild.Lowest), highest)
            : throw new FormatException(
                $"{Variable}: expected two levels within {OfThisBuild}, like {OfThisBuild.Lowest}-{OfThisBuild.Lowest}, got '{text}'");
    }

    public bool Contains(int level) => level >= Lowest && level <= Highest;

    /// <summary>Why a node with this range cannot run at the required level, and what to do; null if it can.</summary>
    public string? Refusal(string node, int required)
    {
        if (Contains(required)) return null;
        string cause = $"{node} supports feature levels {this}, but the cluster is at level {required}";
        return required > Highest
            ? $"{cause}, which cannot be lowered: start {node} with a build that supports level {required} (see `cluster version`)"
            : $"{cause}: either run release 0.6.0 on all nodes and `cluster level raise` first, "
                + "or stop all nodes and then start them with this build";
    }

    /// <summary>
    /// Rejects only a build that is too old. The caller's topology may be stale and levels only rise, so a low level proves nothing.
    /// </summary>
    public string? RefusalOfOlder(string node, int required) => required > Highest ? Refusal(node, required) : null;

    public override string ToString() => $"{Lowest} to {Highest}";
}
