using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Persistence.Replicated.Queries;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// One run of a migration (C87). The copy in the source's order is only the fast way: it misses late commits, deletions, snapshots and
/// what a killed run had in flight. The comparison mends all of these, so no position is stored.
/// </summary>
internal sealed class Migration(
    IJournalSource source, MigrationTarget target, TextWriter output, ProgressLine progress, CancellationToken stop)
{
    private const int IdsAtOnce = 8, NamedMax = 20;

    private static readonly TimeSpan FollowPause = TimeSpan.FromSeconds(1), LinePause = TimeSpan.FromSeconds(10);

    private readonly Stopwatch _sinceLine = Stopwatch.StartNew();
    private long _ordering, _copied;

    /// <summary>Returns whether both sides are equal, and the journal is open.</summary>
    public async Task<bool> RunAsync(bool follows)
    {
        if ((_ordering = await target.LastOrderingAsync()) > 0) Say($"going on after ordering {_ordering}");
        string before = await source.FingerprintAsync();
        await CopyAsync();
        Say($"copied {_copied} rows, through ordering {_ordering}");
        string[] unequal = await CompareAsync();
        if (follows) Say("following new events: to finish, stop the application and run this without --follow");
        for (; follows; await Task.Delay(FollowPause, stop)) await CopyAsync();

        if (await source.FingerprintAsync() != before)
            Say("not finished: the source has changed meanwhile. Stop the application, and run this again");
        else if (unequal.Length > 0) Say($"not finished: {unequal.Length} ids differ: {string.Join(", ", unequal.Take(NamedMax))}");
        else
        {
            await target.OpenAsync();
            Say($"both sides are equal, and the journal {target.Store.Settings.Name} is open");
            Array.ForEach(source.AdviceAfter(_ordering), Say);
            return true;
        }

        return false;
    }

    /// <summary>Up to the row that is the last one now. The next page is read while one is written.</summary>
    private async Task CopyAsync()
    {
        var (last, writing) = (await source.LastOrderingAsync(), Task.CompletedTask);
        await foreach (var page in source.EventsAfter(_ordering))
        {
            await writing;
            writing = target.ImportAsync(page);
            (_ordering, _copied) = (page[^1].Time - Tail.MigratedTime, _copied + page.Count);
            Show($"copying: {_copied} rows, ordering {_ordering} of {Math.Max(last, _ordering)}");
            if (_ordering >= last) break;
        }

        await writing;
    }

    /// <summary>Returns the ids that were not found equal.</summary>
    private async Task<string[]> CompareAsync()
    {
        var (copies, ids, unequal) = (await target.IdsAsync(), await source.IdsAsync(), new ConcurrentQueue<string>());
        string[] all = [.. ids.Union(copies.Keys)];
        long done = 0, events = 0, snapshots = 0;
        var limits = new ParallelOptions { MaxDegreeOfParallelism = IdsAtOnce, CancellationToken = stop };
        await Parallel.ForEachAsync(all, limits, async (id, _) =>
        {
            var counts = await new IdComparison(source, target, id, copies.GetValueOrDefault(id)).RunAsync();
            if (counts is null) unequal.Enqueue(id);
            lock (_sinceLine)
            {
                (events, snapshots) = (events + (counts?.Events ?? 0), snapshots + (counts?.Snapshots ?? 0));
                Show($"comparing: {++done} of {all.Length} ids");
            }
        });
        if (all.Length > ids.Count) Say($"removed {all.Length - ids.Count} ids that the source no longer has");
        Say($"compared {ids.Count} ids, {events} events and {snapshots} snapshots");
        return [.. unequal.Order(StringComparer.Ordinal)];
    }

    /// <summary>A log gets a line now and then.</summary>
    private void Show(string text)
    {
        if (_sinceLine.Elapsed < LinePause) progress.Show(text);
        else Say(text);
    }

    private void Say(string text)
    {
        progress.Dispose();
        output.WriteLine(text);
        _sinceLine.Restart();
    }
}
