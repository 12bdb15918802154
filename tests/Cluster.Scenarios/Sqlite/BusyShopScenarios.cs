using System.Collections.Concurrent;
using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Client;
using Cluster.Sqlite.Client.Tests;
using Microsoft.EntityFrameworkCore;
using Xunit;
using Xunit.Abstractions;
using static Cluster.Sqlite.Client.Tests.Shop;

namespace Cluster.Scenarios.Sqlite;

/// <summary>
/// Each save adds lines with a product of its own, and nothing is deleted. Keys rise with each commit, so the final lines give every state
/// that has existed. The seed fixes each worker's calls, but not how they interleave.
/// </summary>
[Trait("Tier", "3")]
public sealed class BusyShopScenarios(ITestOutputHelper output) : IDisposable
{
    private const int Workers = 12, Listed = 5, LinesPerSave = 3, SavesPerPhase = 60;

    private static readonly int Kills = Scale.Long ? 10 : 1;

    private readonly ThreeNodes _cluster = new("cluster.balance-leaders-after=0");
    private readonly ConcurrentDictionary<string, (Outcome Outcome, long EndedAt)> _saves = [];
    private readonly ConcurrentQueue<(long BeganAt, string Orders)> _lists = [];
    private int _cancelledLists;

    private enum Outcome
    {
        Acknowledged,
        Refused,
        Unknown,
    }

    private int Acknowledged => _saves.Values.Count(save => save.Outcome == Outcome.Acknowledged);

    [Fact]
    public async Task Every_list_is_a_state_that_existed_and_no_save_is_lost_or_doubled_when_the_writer_is_killed()
    {
        int seed = Scale.Long ? Random.Shared.Next(1 << 30) : 7;
        output.WriteLine($"seed {seed}");
        using var stop = new CancellationTokenSource();
        Task[] workers = [];
        try
        {
            await _cluster.StartAsync();
            await _cluster.IsWholeAsync();
            using (var db = At(ConnectionString(0))) await db.Database.EnsureCreatedAsync();
            workers = [.. Enumerable.Range(0, Workers).Select(i => Task.Run(() => WorkAsync(i, new Random(seed + i), stop.Token)))];
            for (int kill = 0; kill < Kills; kill++)
            {
                await ProgressAsync();
                FoundWriter? writer = null;
                await Poll.UntilAsync(
                    "a node writes", async () => (writer = await SqliteApi.FindWriterAsync(_cluster.All)) is null ? "no" : null);
                await writer!.Node.KillAsync();
                await ProgressAsync();
                await writer.Node.StartAsync();
                await _cluster.IsWholeUnderLoadAsync();
            }
        }
        catch
        {
            output.WriteLine(_cluster.Logs());
            throw;
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(workers);
        }

        Check();

        Task ProgressAsync()
        {
            output.WriteLine($"{DateTime.UtcNow:T}: {Acknowledged} saves are acknowledged");
            int goal = Acknowledged + SavesPerPhase;
            return Poll.UntilAsync("more saves are acknowledged", () => Acknowledged >= goal || workers.Any(worker => worker.IsFaulted));
        }
    }

    public void Dispose() => _cluster.Dispose();

    private static string Describe(int id, int version, IEnumerable<Line> lines) =>
        $"{id} v{version}: {string.Join(',', lines.OrderBy(line => line.Id).Select(line => $"{line.Id}+{line.Notes.Count}"))};";

    private string ConnectionString(int worker) => $"Database=app;Default Timeout=90;Local Reads={worker % 2 == 0};Nodes="
        + string.Join(',', Enumerable.Range(worker, 3).Select(i => $"127.0.0.1:{_cluster.All[i % 3].HttpPort}"));

    private async Task WorkAsync(int worker, Random random, CancellationToken stop)
    {
        for (int step = 0; !stop.IsCancellationRequested; step++)
        {
            using var db = At(ConnectionString(worker));
            var (isAsync, saves, extends, cancels) = (random.Next(3) > 0, random.Next(2) == 0, random.Next(3) == 0, random.Next(4) == 0);
            var patience = TimeSpan.FromMilliseconds(random.Next(60));
            long beganAt = Stopwatch.GetTimestamp();
            List<Order> orders = [];
            if (!saves || extends)
            {
                using var impatience = new CancellationTokenSource(cancels && !saves ? patience : Timeout.InfiniteTimeSpan);
                try
                {
                    orders = isAsync ? await db.Newest(Listed).ToListAsync(impatience.Token) : [.. db.Newest(Listed)];
                    _lists.Enqueue((beganAt, string.Concat(orders.Select(order => Describe(order.Id, order.Version, order.Lines)))));
                }
                catch (OperationCanceledException) when (impatience.IsCancellationRequested)
                {
                    Interlocked.Increment(ref _cancelledLists);
                }
            }

            if (saves) await SaveAsync(db, orders.FirstOrDefault(), $"{worker}-{step}", isAsync, cancels ? patience : null);
            if (Stopwatch.GetElapsedTime(beganAt) is { TotalSeconds: > 5 } took)
                output.WriteLine($"{DateTime.UtcNow:T}: step {step} of worker {worker} took {took.TotalSeconds:F0} s");
        }
    }

    /// <param name="order">Null for a new one.</param>
    private async Task SaveAsync(Shop db, Order? order, string product, bool isAsync, TimeSpan? patience)
    {
        order ??= db.Add(new Order()).Entity;
        order.Version++;
        order.Lines.AddRange(Enumerable.Range(0, LinesPerSave).Select(_ => new Line { Product = product, Notes = [new()] }));
        using var impatience = new CancellationTokenSource(patience ?? Timeout.InfiniteTimeSpan);
        var outcome = Outcome.Acknowledged;
        try
        {
            _ = isAsync ? await db.SaveChangesAsync(impatience.Token) : db.SaveChanges();
        }
        catch (DbUpdateConcurrencyException)
        {
            outcome = Outcome.Refused;
        }
        catch (Exception e) when (e is ClusterSqliteException { IsOutcomeUnknown: true }
            || (e is OperationCanceledException && impatience.IsCancellationRequested))
        {
            outcome = Outcome.Unknown;
        }

        _saves[product] = (outcome, Stopwatch.GetTimestamp());
    }

    private void Check()
    {
        using var db = At(ConnectionString(1));
        var lines = db.Lines.AsNoTracking().Include(line => line.Notes).OrderBy(line => line.Id).ToList();
        var commits = lines.GroupBy(line => line.Product).ToList();
        Assert.All(commits, commit => Assert.Equal(LinesPerSave, commit.Count(line => line.Notes.Count == 1)));
        Assert.All(commits, commit => Assert.NotEqual(Outcome.Refused, _saves[commit.Key].Outcome));
        var acknowledged = _saves.Where(save => save.Value.Outcome == Outcome.Acknowledged).Select(save => save.Key);
        Assert.Empty(acknowledged.Except(commits.Select(commit => commit.Key)));
        Assert.Equal(commits.Count * LinesPerSave, lines.Count);
        Assert.Equal(commits.Count, db.Orders.Sum(order => order.Version));

        // A list may show the state after so many commits, unless the next acknowledged one had returned before the list began.
        var (orders, lastCountOf) = (new SortedDictionary<int, List<Line>>(), new Dictionary<string, int> { [""] = 0 });
        foreach (var (before, commit) in commits.Index())
        {
            orders[commit.First().OrderId] = [.. orders.GetValueOrDefault(commit.First().OrderId, []), .. commit];
            var newest = orders.Reverse().Take(Listed).Select(order => Describe(order.Key, order.Value.Count / LinesPerSave, order.Value));
            lastCountOf[string.Concat(newest)] = before + 1;
        }

        foreach (var (beganAt, shown) in _lists)
        {
            Assert.True(lastCountOf.TryGetValue(shown, out int count), $"no state had these orders: {shown}");
            Assert.DoesNotContain(
                commits.Skip(count), commit => _saves[commit.Key] is (Outcome.Acknowledged, var endedAt) && endedAt < beganAt);
        }

        Assert.Equal(["ok"], db.Database.SqlQueryRaw<string>("PRAGMA integrity_check"));
        string saves = string.Join(", ", _saves.Values.CountBy(save => save.Outcome).Select(pair => $"{pair.Value} {pair.Key}"));
        output.WriteLine($"{Kills} kills; saves: {saves}, {commits.Count} stored; {_lists.Count} lists, {_cancelledLists} cancelled");
    }
}
