using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;

namespace Cluster.Twins.Journal;

internal sealed record Call(string Name, Func<Bank, Task<string>> RunAsync);

/// <summary>Random calls of either instance. All values are chosen beforehand, so that a call does the same on each bank.</summary>
internal sealed class Calls(Random random)
{
    public static readonly string[] Ids = ["a", "A", "a|b", "größe {1}"];
    public static readonly string[] Tags = ["paid", "Paid", "é:*"];

    public Call Persist()
    {
        object[] events = [.. Enumerable.Range(0, random.Pick(1, 1, 2, 5, 30)).Select(_ => Event())];
        return Tell(new Order.Persist(events, IsAtomic: random.OneIn(2)));
    }

    public Call Snapshot() => Tell(new Order.Snapshot(Deposit()));

    public Call Delete() => Tell(random.OneIn(2) ? new Order.DeleteEvents(random.Next(8)) : new Order.DeleteSnapshots(random.Next(8)));

    public Call Recover()
    {
        var (instance, id) = (random.Next(2), random.Pick(Ids));
        return new($"instance {instance} recovers {id}", bank => bank.RecoverAsync(instance, id, Recovery.Default));
    }

    /// <summary>An actor that has recovered only a part must not write, so it is stopped.</summary>
    public Call RecoverPart()
    {
        var (instance, id) = (random.Next(2), random.Pick(Ids));
        var (snapshot, to, most) = (random.Next(40), random.Next(1, 60), random.Next(1, 30));
        return new($"instance {instance} recovers {id} from a snapshot up to {snapshot}, to {to}, with {most} events at most", async bank =>
        {
            string recovered = await bank.RecoverAsync(instance, id, new(new SnapshotSelectionCriteria(snapshot), to, most));
            await bank.StopAsync(id);
            return recovered;
        });
    }

    public Call Range()
    {
        var (instance, id, from, length) = (random.Next(2), random.Pick(Ids), random.Next(30), random.Next(12));
        return new($"instance {instance} reads {id} from {from} to {from + length}", async bank =>
            Bank.Show(await bank.EventsOfAsync(instance, id, from, from + length)));
    }

    /// <summary>As a projection that stores its offset, and goes on at the other instance.</summary>
    public Call Resume(int count = int.MaxValue)
    {
        var (instance, tag, first) = (random.Next(2), random.Pick([null, .. Tags]), random.Next(1, 12));
        return new($"instance {instance} reads {first} events of {tag ?? "all tags"}, and the other goes on", async bank =>
        {
            var head = await bank.EventsAsync(instance, tag, Offset.NoOffset(), first);
            var rest = await bank.EventsAsync(1 - instance, tag, head is [.., var last] ? last.Offset : Offset.NoOffset(), count);
            return $"{Bank.Show(head)}; {Bank.Show(rest)}";
        });
    }

    /// <summary>Only the replicated journal lists an id whose events are all deleted, so those are left out.</summary>
    public Call ListIds()
    {
        int instance = random.Next(2);
        return new($"instance {instance} lists the ids", async bank =>
        {
            var ids = await bank.QueryAsync(instance, (ICurrentPersistenceIdsQuery query) => query.CurrentPersistenceIds());
            var events = await bank.EventsAsync(instance, null, Offset.NoOffset());
            return string.Join(", ", ids.Where(id => events.Any(next => next.PersistenceId == id)).Order(StringComparer.Ordinal));
        });
    }

    private Call Tell(Order order)
    {
        var (instance, id) = (random.Next(2), random.Pick(Ids));
        return new($"{id}: {order}", bank => bank.AskAsync(instance, id, order));
    }

    private Deposited Deposit() => new(random.Next(1000), new('n', random.OneIn(30) ? 70_000 : random.Next(200)));

    private object Event() => random.OneIn(3) ? Deposit() : new Tagged(Deposit(), random.GetItems(Tags, 2).Distinct());
}
