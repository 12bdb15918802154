namespace Cluster.Scenarios.Harness;

/// <summary>
/// The size of the scenarios. Every test run includes the short form. The long form (CLUSTER_SCENARIOS=long) uses the durations and
/// repetitions for which the guarantees are stated.
/// </summary>
internal static class Scale
{
    public static bool Long { get; } = Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS") == "long";

    /// <summary>The minimum pause of a leader. The pause always lasts until the others have removed it from the Akka cluster.</summary>
    public static TimeSpan Pause { get; } = TimeSpan.FromSeconds(Long ? 20 : 0);

    /// <summary>The default is 5 s, in addition to the 4 to 5 s needed to detect an unreachable member.</summary>
    public static TimeSpan DownAfter { get; } = TimeSpan.FromSeconds(Long ? 5 : 1);

    /// <summary>Rounds of each kill scenario.</summary>
    public static int Rounds { get; } = Long ? 10 : 1;

    /// <summary>Writes before, and after, the fault.</summary>
    public static int Writes { get; } = Long ? 5_000 : 500;
}
