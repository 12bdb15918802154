namespace Cluster.Buckets;

/// <param name="Kind">"scan", "points", "range" or "union".</param>
/// <param name="Examined">The documents that were read and tested.</param>
public sealed record QueryPlan(string Kind, IReadOnlyList<string> Indexes, bool SortsInMemory, long Examined, long Returned)
{
    public override string ToString() =>
        $"{Kind} [{string.Join("; ", Indexes)}]{(SortsInMemory ? ", sorted in memory" : "")}: examined {Examined}, returned {Returned}";
}
