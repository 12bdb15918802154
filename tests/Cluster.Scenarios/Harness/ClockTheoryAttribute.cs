using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>Skipped without libfaketime. CLUSTER_TESTS_MUST_NOT_SKIP=1 makes it fail instead.</summary>
internal sealed class ClockTheoryAttribute : TheoryAttribute
{
    public ClockTheoryAttribute()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_TESTS_MUST_NOT_SKIP") != "1") Skip = WallClock.WhyNot();
    }
}
