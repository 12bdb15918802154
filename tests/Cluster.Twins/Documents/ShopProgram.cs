using System.Text.RegularExpressions;
using Cluster.Buckets.Tests.Shop;

namespace Cluster.Twins.Documents;

/// <summary>Dates, lists, nested objects and batches, from two instances in turn.</summary>
internal static class ShopProgram
{
    public static async Task RunAsync(Run run)
    {
        using var stores = new Stores(run, run.Name);
        Dictionary<string, int> guids = [];
        var shop = new ShopRun(
            run.Seed, (what, expected, actual) => run.Compare($"{stores.Place}: {Plain(what)}", Plain(expected), Plain(actual)));
        await shop.RunAsync(stores.First, steps: 30);
        await shop.RunAsync(stores.Second, steps: 30);

        // The store makes other ids in each run, so they are numbered.
        string Plain(string text) => Regex.Replace(text, "[0-9a-f-]{36}", guid =>
        {
            guids.TryAdd(guid.Value, guids.Count);
            return $"guid-{guids[guid.Value]}";
        });
    }
}
