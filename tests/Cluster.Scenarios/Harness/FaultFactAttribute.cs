using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>Skipped where network, disk or clock faults cannot be injected. CLUSTER_TESTS_MUST_NOT_SKIP=1 makes it fail instead.</summary>
internal sealed class FaultFactAttribute : FactAttribute
{
    private static readonly Lazy<string?> Reason = new(() => Network.WhyNot() ?? SmallDisk.WhyNot() ?? WallClock.WhyNot());

    public FaultFactAttribute()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_TESTS_MUST_NOT_SKIP") != "1") Skip = Reason.Value;
    }
}
