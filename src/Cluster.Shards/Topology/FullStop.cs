using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Shards.Topology;

/// <summary>
/// The upgrade of a cluster below <see cref="Features.BaseLevel"/>, whose forms this build cannot write. Pure;
/// docs/design/membership.md#the-full-stop has the invariants.
/// </summary>
internal static class FullStop
{
    public static bool IsNeeded(TopologyContent content) => content.Level < Features.BaseLevel;

    /// <summary>Whether a build would write the forms of a lower level in such a cluster.</summary>
    public static bool IsOlder(FeatureRange? build) => (build ?? FeatureRange.Unsaid).Lowest < Features.BaseLevel;

    /// <summary>M56: the required level that a node tells others. An older node exits when it hears one above its own.</summary>
    public static int LevelToTell(TopologyContent content) => IsNeeded(content) ? content.Level : content.RequiredLevel;

    /// <summary>M56: why a node must exit when it hears that member of its cluster. Null if it may go on.</summary>
    /// <param name="own">Null for a node that wants to join.</param>
    public static string? Refusal(FeatureRange levels, TopologyContent? own, ContactInfo member) =>
        (own is null || IsNeeded(own)) && IsOlder(member.Levels) && member.RequiredLevel < Features.BaseLevel
            ? $"{member.Node.Name} runs an older release, and {levels.Refusal("this node", member.RequiredLevel)}"
            : null;

    /// <summary>M57: what a node waits for before it changes its folder. Null if it may begin.</summary>
    /// <param name="heard">The members that have answered, none of them with a <see cref="Refusal"/>.</param>
    public static string? Waiting(TopologyContent own, Guid self, IReadOnlyCollection<ContactInfo> heard)
    {
        // An established node has passed this test, perhaps with newer voters than this one knows.
        if (!IsNeeded(own) || heard.Any(static member => member.Established)) return null;
        var silent = own.MetaVoters.RemoveAll(voter => voter == self || heard.Any(member => member.Node.Id == voter));
        if (silent.Length * 2 < own.MetaVoters.Length) return null;
        return $"waiting to upgrade from feature level {own.Level}, which needs a majority of the nodes: "
            + $"start {string.Join(", ", silent.Select(voter => own.Find(voter)!.Name))} with this build";
    }

    /// <summary>M58: the topology as this build stores and compares it. Builds that lack the base level refuse such a folder.</summary>
    public static TopologyContent Required(TopologyContent content) =>
        content.RequiredLevel < Features.BaseLevel ? content with { RequiredLevel = Features.BaseLevel } : content;

    /// <summary>M59: the record that ends the upgrade. Null if there is none to end.</summary>
    public static TopologyContent? Finish(TopologyContent content) =>
        IsNeeded(content) ? Required(content) with { Epoch = content.Epoch + 1, Level = Features.BaseLevel } : null;
}
