using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Cluster.Twins.Journal;

/// <summary>Persistent actors and queries beside Akka.Persistence.Sql. Near the end, a live query is switched on.</summary>
internal static class EventsProgram
{
    private const int Steps = 60;
    private const int LiveSteps = 10;
    private const int LastAmount = -1;

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var calls = new Calls(random);
        await using var instances = new Instances(run.Servers, run.Name, run.PathOf("db"));
        Bank reference = new(instances, Bank.Reference), replicated = new(instances, Bank.Replicated);
        Func<Call>[] withoutDeletes = [calls.Persist, calls.Persist, calls.Persist, calls.Snapshot, calls.Recover, calls.Range];
        Func<Call>[] all = [.. withoutDeletes, calls.Delete, calls.RecoverPart, () => calls.Resume(), calls.ListIds];
        for (int step = 1; step <= Steps; step++)
        {
            if (!await CompareAsync(step, step < 6 ? calls.Persist() : random.Pick(all)())) return;
        }

        // What a live query shows of a deleted event depends on when it reads.
        string tag = random.Pick(Calls.Tags);
        var (expected, actual) = (FollowAsync(reference, tag), FollowAsync(replicated, tag));
        for (int step = Steps + 1; step <= Steps + LiveSteps; step++)
        {
            if (!await CompareAsync(step, random.Pick(withoutDeletes)())) return;
        }

        var last = new Order.Persist([new Tagged(new Deposited(LastAmount, ""), [tag])], IsAtomic: true);
        await CompareAsync(Steps + LiveSteps + 1, new("the last event", bank => bank.AskAsync(0, Calls.Ids[0], last)));
        run.Compare($"a live query of {tag}", await expected, await actual);

        async Task<bool> CompareAsync(int step, Call call) =>
            run.Compare($"step {step}: {call.Name}", await call.RunAsync(reference), await call.RunAsync(replicated));
    }

    private static async Task<string> FollowAsync(Bank bank, string tag) => Bank.Show(await bank.QueryAsync(1, (IEventsByTagQuery query) =>
        query.EventsByTag(tag, Offset.NoOffset()).TakeWhile(next => next.Event is not Deposited { Amount: LastAmount })));
}
