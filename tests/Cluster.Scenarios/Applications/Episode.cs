using System.Collections.Concurrent;
using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Applications;

/// <summary>The items of one application during one fault, and what became of them.</summary>
/// <param name="first">The number of the first item. Episodes do not share numbers.</param>
/// <param name="keepsConnections">The fault spares the nodes that the application is connected to.</param>
internal sealed class Episode(ApplicationProcess program, string fault, int first, bool keepsConnections)
{
    /// <summary>Sidekiq's two workers and its scheduler each hold one job between two commands. Celery holds fewer.</summary>
    private const int PoppedAtOnce = 3;

    private const int ItemsPerStep = 15;

    /// <summary>On a busy machine the workers fall behind, and a longer queue would not drain in time.</summary>
    private const int BacklogMax = 30;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(Scale.Long ? 10 : 50);

    private readonly ConcurrentQueue<int> _accepted = [];
    private readonly List<string> _failures = [];
    private int _items;
    private int _tours;
    private volatile int _wanted;
    private TimeSpan _longestPause;

    private int Accepted => _accepted.Count;

    private string Name => program.Application.Name;

    private Promise Promise => program.Application.Promise;

    private int[] Undelivered => Promise == Promise.Stored ? [] : [.. _accepted.Where(item => program.DeliveriesOf(item) == 0)];

    private int[] Repeated => [.. Enumerable.Range(first, _items).Where(item => program.DeliveriesOf(item) > 1)];

    public async Task PutUntilAsync(Task end)
    {
        using var timer = new PeriodicTimer(Pace);
        var pause = Stopwatch.StartNew();
        while (!end.IsCompleted && await timer.WaitForNextTickAsync())
        {
            bool holdsBack = Promise != Promise.AtMostOnce && Accepted >= _wanted && Undelivered.Length > BacklogMax;
            if (!holdsBack && !await PutAsync()) continue;
            if (pause.Elapsed > _longestPause) _longestPause = pause.Elapsed;
            pause.Restart();
        }
    }

    /// <summary>Offers items, and waits until the accepted ones are delivered or the workers report an error.</summary>
    public async Task<string> OfferAsync(int items)
    {
        while (_items < items) await PutAsync();
        await Poll.UntilAsync($"{Name} delivers or fails", () => Undelivered is [] || program.LastError is not null);
        return $"{Name} accepted {Accepted} of {items}, of which {Undelivered.Length} wait. {program.LastError}";
    }

    public Task AcceptsMoreAsync()
    {
        _wanted = Accepted + ItemsPerStep;
        return Poll.UntilAsync($"{Name} accepts items when {fault}", () => Accepted >= _wanted);
    }

    /// <summary>Repeats the tour until it succeeds, because a library may still be connecting.</summary>
    private Task TourAsync() => Poll.UntilAsync(
        $"{Name} completes its tour",
        async () => await program.AskAsync("tour", first + _tours++) is (false, var why) ? why : null,
        Poll.Seldom);

    /// <summary>Waits until the library works again and has delivered what it promises. Then reads all items back.</summary>
    public async Task SettleAsync()
    {
        await TourAsync();
        await Poll.UntilAsync($"{Name} accepts an item", async () => await PutAsync() ? null : _failures[^1], Poll.Seldom);
        int last = first + _items - 1;
        int mayLose = (keepsConnections, Promise) switch
        {
            (false, Promise.Popped) => PoppedAtOnce,
            (false, Promise.AtMostOnce) => Accepted,
            _ => 0,
        };
        await Poll.UntilAsync($"{Name} delivers its items when {fault}", () => Task.FromResult(
            Undelivered is var missing && (missing.Length > mayLose || missing.Contains(last))
                ? $"{missing.Length} of {Accepted} are missing: {string.Join(' ', missing.Take(20))}"
                : null));

        if (!program.Application.KeepsResults) return;
        foreach (int item in _accepted.Except(Undelivered))
        {
            // A job's result is stored after the job has run.
            (bool IsOk, string Text) answer = default;
            await Poll.UntilAsync(
                $"{Name} reads item {item}", async () => (answer = await program.AskAsync("get", item)).IsOk ? null : answer.Text);
            Assert.True(answer.Text == $"item-{item}", $"{Name} has '{answer.Text}' for item {item} when {fault}");
        }
    }

    /// <summary>Runs after all faults, to also see a delivery that is repeated late.</summary>
    public void Check()
    {
        Assert.True(program.WrongAnswers.IsEmpty, $"{Name}: {string.Join("; ", program.WrongAnswers)}");
        if (keepsConnections) Assert.True(_failures.Count == 0, $"{Name} fails when {fault}: {string.Join("; ", _failures.Distinct())}");
        if (keepsConnections || Promise == Promise.AtMostOnce)
            Assert.True(Repeated.Length == 0, $"{Name} repeats items when {fault}: {string.Join(' ', Repeated)}");
    }

    public override string ToString() =>
        $"| {fault} | {Name} | {Accepted} accepted | {_failures.Count} failed | {Undelivered.Length} lost | {Repeated.Length} repeated "
        + $"| pause {_longestPause.TotalSeconds:F1} s | {_failures.FirstOrDefault()?.Split([',', ';'])[0]} |";

    private async Task<bool> PutAsync()
    {
        int item = first + _items++;
        var (isOk, text) = await program.AskAsync("put", item);
        if (isOk) _accepted.Enqueue(item);
        else _failures.Add(text);
        return isOk;
    }
}
