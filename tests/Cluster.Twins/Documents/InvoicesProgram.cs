using Cluster.Buckets.Tests.Shop;

namespace Cluster.Twins.Documents;

/// <summary>Totals, groups, dictionaries and the elements of lists. Only the last release may refuse one of these calls.</summary>
internal static class InvoicesProgram
{
    public static async Task RunAsync(Run run)
    {
        using var stores = new Stores(run, run.Name);
        bool mayRefuse = typeof(Buckets.DocumentQuery<>).GetMethod("GroupBy") is null;
        await new InvoiceRun(run.Seed, async (call, expected, read) =>
        {
            var outcome = await Outcome.OfAsync(read);
            string actual = outcome.Result == Step.Refused && !mayRefuse ? "an error" : outcome.Result;
            run.Compare($"{stores.Place}: {call}", expected, actual, outcome.Message);
            return actual == expected;
        }).RunAsync(stores.First, steps: 120);
    }
}
