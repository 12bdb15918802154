using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Cluster.Twins.Costs;

namespace Cluster.Twins.Journal;

/// <summary>Calls on accounts with a long history and a recent snapshot.</summary>
internal static class JournalCosts
{
    private const int Batches = 2;
    private const int EventsPerBatch = 50;
    private const int Steps = 30;

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var calls = new Calls(random);
        using var meter = new Meter(run);
        await using Instances few = new(meter.Servers, $"{run.Name}-small", run.PathOf("db"));
        await using Instances many = new(meter.Servers, $"{run.Name}-large", run.PathOf("db"));
        Bank small = new(few, Bank.Replicated), large = new(many, Bank.Replicated);
        Dictionary<Bank, Offset> ends = [];
        ends[small] = await FillAsync(small, Batches);
        ends[large] = await FillAsync(large, Meter.Factor * Batches);
        meter.Cool();
        await meter.ProveAsync("a query of all events", () => large.EventsAsync(0, null, Offset.NoOffset()));
        for (int step = 0; step < Steps; step++)
        {
            var call = random.Pick<Func<Call>>(calls.Persist, calls.Snapshot, calls.Recover, calls.Range, CatchUp)();
            await meter.CompareAsync(call.Name, small, large, call.RunAsync);
        }

        Call CatchUp()
        {
            string? tag = random.Pick([null, .. Calls.Tags]);
            return new($"a projection of {tag ?? "all tags"} catches up", async bank =>
                Bank.Show(await bank.EventsAsync(0, tag, ends[bank], 5)));
        }
    }

    /// <returns>The offset of the last event.</returns>
    private static async Task<Offset> FillAsync(Bank bank, int batches)
    {
        var deposit = new Deposited(1, new('n', 700));
        var batch = new Order.Persist([.. Enumerable.Repeat(new Tagged(deposit, Calls.Tags[..1]), EventsPerBatch).Cast<object>()], true);
        foreach (string id in Calls.Ids)
        {
            for (int sent = 0; sent < batches; sent++) await bank.AskAsync(0, id, batch);
            await bank.AskAsync(0, id, new Order.Snapshot(deposit));
        }

        return (await bank.EventsAsync(0, null, Offset.NoOffset()))[^1].Offset;
    }
}
