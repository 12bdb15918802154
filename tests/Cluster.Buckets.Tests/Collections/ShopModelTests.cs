using System.Diagnostics;
using Cluster.Buckets.Tests.Shop;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Collections;

public class ShopModelTests : BucketTest
{
    [Fact]
    public async Task Collections_in_memory_equal_lists_with_LINQ()
    {
        for (int seed = 1; seed <= Loops.Of(1); seed++)
        {
            using var store = DocumentStore.OpenInMemory();
            await new ShopRun(seed).RunAsync(store, 100);
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Collections_in_a_file_equal_lists_with_LINQ_in_another_time_zone()
    {
        string[] arguments = [typeof(ShopModelTests).Assembly.Location, nameof(ShopModelTests), PathOf("shop"), $"{Loops.Of(2)}"];
        var start = new ProcessStartInfo("dotnet", arguments) { RedirectStandardError = true, Environment = { ["TZ"] = "Europe/Berlin" } };
        using var child = Process.Start(start)!;
        string errors = await child.StandardError.ReadToEndAsync();
        await child.WaitForExitAsync();
        Assert.True(child.ExitCode == 0, errors);
    }

    /// <summary>Runs in a child process, because the time zone belongs to the process.</summary>
    internal static async Task RunInFileAsync(string path, int seeds)
    {
        Assert.NotEqual(TimeSpan.Zero, TimeZoneInfo.Local.BaseUtcOffset);
        for (int seed = 1; seed <= seeds; seed++)
        {
            Console.Error.WriteLine($"seed {seed}");
            var run = new ShopRun(seed);
            for (int round = 0; round < 3; round++)
            {
                using var bucket = Bucket.Open($"{path}-{seed}", Tiny);
                await run.RunAsync(DocumentStore.For(bucket), 200);
                if (round == 1) bucket.Vacuum();
                bucket.Verify();
            }
        }
    }
}
