using Xunit;
using Xunit.Abstractions;

namespace Cluster.Storage.Tests.Store;

/// <summary>Shows that the model test is effective: it finds each planted bug within a normal number of runs.</summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int LivesMax = 5000;

    public static TheoryData<string> Lies => [.. Enum.GetNames<DiskLie>().Where(static name => name != nameof(DiskLie.None))];

    [Theory]
    [MemberData(nameof(Lies))]
    public void The_model_finds_each_bug_planted_in_the_file_layer(string lie)
    {
        var found = StoreLifeTests.Check(LivesMax, 1, new LifeReport(), Enum.Parse<DiskLie>(lie), out var needed);
        Assert.True(found is not null, $"{lie}: not found in {LivesMax} lives");
        output.WriteLine($"{lie}: found in life {needed}: "
            + $"{found.Split('\n').FirstOrDefault(static line => line.Contains("Exception", StringComparison.Ordinal))?.Trim()}");
    }
}
