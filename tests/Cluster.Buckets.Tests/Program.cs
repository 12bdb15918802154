using Cluster.Buckets.Tests.Collections;

namespace Cluster.Buckets.Tests;

/// <summary>Tests run this assembly as a child process.</summary>
internal static class Program
{
    private static async Task Main(string[] arguments)
    {
        if (arguments is [nameof(ShopModelTests), var path, var seeds]) await ShopModelTests.RunInFileAsync(path, int.Parse(seeds));
        else KillTests.Write(arguments);
    }
}
