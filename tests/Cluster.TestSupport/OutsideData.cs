namespace Cluster.TestSupport;

/// <summary>
/// The test sets of other projects. tests/fixtures/SOURCES.md says where they come from. A test that reads one names it in the trait Data.
/// </summary>
public static class OutsideData
{
    public static string PathOf(string name) => Path.Combine(
        Environment.GetEnvironmentVariable("CLUSTER_TEST_DATA")
            ?? throw new InvalidOperationException($"set CLUSTER_TEST_DATA to the folder that holds {name} (docs/testing.md)"),
        name);
}
