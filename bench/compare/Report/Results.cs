using Cluster.Bench.Compare.Load;

namespace Cluster.Bench.Compare.Report;

/// <summary>What a run has measured. A part that did not run is null.</summary>
internal sealed class Results
{
    public Figures? One { get; set; }

    public Figures? Large { get; set; }

    public Figures? Other { get; set; }

    public Dictionary<string, (Sample Sample, string Compacted)?>? Lasting { get; set; }

    public Figures? Types { get; set; }

    public Figures? Three { get; set; }

    public Figures? Clients { get; set; }

    public Figures? Reads { get; set; }

    public Figures? ReadsApart { get; set; }

    public Figures? Carried { get; set; }

    public Figures? Shards { get; set; }

    public Figures? Moves { get; set; }

    public CostChange[]? Release { get; set; }

    /// <summary>Milliseconds until writes resumed, for each kill.</summary>
    public Dictionary<string, double[]>? Failover { get; set; }
}
