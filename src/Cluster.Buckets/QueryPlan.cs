using System.Text.Json.Serialization;

namespace Cluster.Buckets;

/// <param name="Kind">"scan", "points", "range" or "union".</param>
/// <param name="Examined">The documents that were read and tested.</param>
public sealed record QueryPlan(string Kind, IReadOnlyList<string> Indexes, bool SortsInMemory, long Examined, long Returned)
{
    /// <summary>The store has only found candidates, which the client has loaded to test, sort or group them.</summary>
    [JsonIgnore]
    public bool RunsInClient { get; init; }

    public override string ToString() => $"{Kind} [{string.Join("; ", Indexes)}]{(SortsInMemory ? ", sorted in memory" : "")}"
        + $"{(RunsInClient ? ", decided in the client" : "")}: examined {Examined}, returned {Returned}";
}
