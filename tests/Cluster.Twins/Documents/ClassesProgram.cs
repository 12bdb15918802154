using System.Globalization;
using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>A rolling deployment: one version of a class fills a collection, and then a second version works beside it.</summary>
internal static class ClassesProgram
{
    private const int Steps = 80;

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var history = new ClassHistory(random);
        bool hasIndexes = !random.OneIn(3);
        using var stores = new Stores(run, "classes");
        var ledger = new Ledger(run, history, $"{stores.Place}, {CultureInfo.CurrentCulture}");
        ledger.Instances.Add(Start(stores.First, history.Old));
        ledger.Instances.Add(Start(stores.Second, history.New));
        if (!await ledger.Instances[0].InsertAsync(random, random.Pick(8, 8, 30, 30, 400))) return;
        while (++ledger.StepNumber <= Steps)
        {
            // Each step has its own numbers, so one that a build refuses does not change the later ones.
            var own = new Random(random.Next());
            var instance = ledger.Instances[ledger.StepNumber > 2 ? own.Next(2) : 0];
            if (hasIndexes && (ledger.StepNumber <= 6 || own.OneIn(20)))
            {
                if (!await instance.IndexAsync(own)) return;
            }
            else if (!own.OneIn(4)) await instance.QueryAsync(own);
            else if (!await instance.WriteAsync(own)) return;
        }

        foreach (var instance in ledger.Instances) await instance.CheckAsync("all steps", [.. ledger.Documents.Keys]);

        IInstance Start(DocumentStore store, ClassVersion version) => (IInstance)Activator.CreateInstance(
            typeof(Instance<>).MakeGenericType(version.Compile($"{run.Name}-{version.Name}")), store, run.Name, version, ledger)!;
    }
}
