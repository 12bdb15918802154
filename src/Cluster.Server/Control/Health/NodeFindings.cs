using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Control.Health;

/// <summary>What a node does with writes, by the functions that admit them.</summary>
/// <param name="Policy">Its `cluster.commit-policy`.</param>
/// <param name="Loading">Why it answers every command with -LOADING.</param>
/// <param name="Errors">By shard that it leads: the error that every write gets there.</param>
/// <param name="IsAtMaxmemory">True if it leads a shard, and refuses the commands that add data.</param>
internal sealed record NodeAdmission(
    string Policy, string? Loading = null, Dictionary<int, string>? Errors = null, bool? IsAtMaxmemory = null);

/// <summary>What one node answers about itself.</summary>
/// <param name="Replicas">See <see cref="ReplicaWatch.Read"/>. Empty while it starts. An older release may send null.</param>
/// <param name="Readers">By node, in the shards that this one leads.</param>
/// <param name="Backup">Null without an archive.</param>
/// <param name="Advice">The lines of <paramref name="AdviceDetails"/>. Release 0.6.0 sends and reads only these.</param>
/// <param name="Admission">Null while it starts, and for an older release.</param>
/// <param name="WaitsToStop">True if it was told to stop, and has no permit.</param>
/// <param name="Release">Release 0.6.0 sends none.</param>
internal sealed record NodeFindings(
    Alarm[] Alarms, string? Replicas = null, CrossShardRefusals[]? CrossShard = null, Dictionary<Guid, ReaderLag>? Readers = null,
    BackupStatus? Backup = null, string[]? Advice = null, NodeAdmission? Admission = null, bool? WaitsToStop = null,
    Advice[]? AdviceDetails = null, string? Release = null)
{
    /// <summary>Without the names of keys that the caller may not see.</summary>
    public NodeFindings For(Predicate<SampleKey> maySee) => this with
    {
        CrossShard = CrossShard?.Select(refusals => refusals with { Keys = Array.FindAll(refusals.Keys, maySee) }).ToArray(),
    };

    /// <summary>Adds the fields that a node of release 0.6.0 leaves out.</summary>
    /// <param name="node">The name of the node that has answered.</param>
    public NodeFindings From(string node) => this with
    {
        Alarms = [.. Alarms.Select(alarm => alarm with { Title = alarm.Title ?? AlarmTitles.OfName(alarm.Kind), Node = node })],
        AdviceDetails = AdviceDetails ?? Advice?.Select(Health.Advice.OfLine).ToArray(),
        Release = Release ?? "0.6.0",
    };

    /// <summary>Release 0.6.0 expects them beside the findings.</summary>
    public string[] Texts() => [.. Alarms.Select(alarm => alarm.Text)];
}
