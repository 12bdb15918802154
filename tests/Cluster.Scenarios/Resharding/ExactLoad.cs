using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>
/// One plain client for each node. Each pipelines commands on keys of its own, and so knows every reply in advance. An error, a closed
/// connection, or a command that is lost, doubled or overtaken fails it.
/// </summary>
internal sealed class ExactLoad : IAsyncDisposable
{
    private const int KeyCount = 24, Depth = 40;

    private readonly CancellationTokenSource _stop = new();
    private readonly Task<TimeSpan>[] _clients;
    private int _pipelines;

    public ExactLoad(IEnumerable<Member> nodes) => _clients = [.. nodes.Select((node, seed) => Task.Run(() => RunAsync(node, seed)))];

    public Task MoreAsync()
    {
        int wanted = Volatile.Read(ref _pipelines) + 30;
        return Poll.UntilAsync("more pipelines are answered", () =>
        {
            Array.Find(_clients, client => client.IsFaulted)?.GetAwaiter().GetResult();
            return Volatile.Read(ref _pipelines) >= wanted;
        });
    }

    /// <summary>Returns the longest time that a pipeline has taken.</summary>
    public async Task<TimeSpan> StopAsync()
    {
        await _stop.CancelAsync();
        return (await Task.WhenAll(_clients)).Max();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await ((Task)Task.WhenAll(_clients)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    /// <summary>Without an expectation, any bulk string fits.</summary>
    private static bool Fits(Reply reply, string? expected) => expected is null ? reply.Kind == ReplyKind.Bulk : expected == TextOf(reply);

    private static string TextOf(Reply reply) => reply.Items is { } items ? string.Join(',', items.Select(TextOf))
        : reply.Kind == ReplyKind.Nil ? "0"
        : reply.Text;

    /// <summary>Adds commands, each with its reply. A counter at 0 does not exist.</summary>
    private static void Plan(List<(string[] Command, string? Reply)> steps, Random random, Dictionary<string, int> counts, string prefix)
    {
        string[] keys = [.. Enumerable.Range(0, 6).Select(_ => $"{prefix}:{random.Next(KeyCount)}").Distinct()];
        string key = keys[0], list = $"{{{key}}}:list";
        int Add(string name, int more) => counts[name] = counts.GetValueOrDefault(name) + more;
        switch (random.Next(12))
        {
            case 0:
                steps.Add((["MGET", .. keys], string.Join(',', keys.Select(one => Add(one, 0)))));
                break;
            case 1:
                steps.Add((["EXISTS", .. keys], $"{keys.Count(one => Add(one, 0) > 0)}"));
                break;
            case 2:
                steps.Add((["DEL", .. keys], $"{keys.Count(one => counts.Remove(one, out int had) && had > 0)}"));
                break;
            case 3:
                steps.AddRange((["MULTI"], "OK"), (["INCR", key], "QUEUED"), (["RPUSH", list, "x"], "QUEUED"));
                steps.Add((["EXEC"], $"{Add(key, 1)},{Add(list, 1)}"));
                break;
            case 4:
                steps.Add((["EVAL", "return redis.call('INCRBY', KEYS[1], 2)", "1", key], $"{Add(key, 2)}"));
                break;
            case 5:
                steps.Add((["RPUSH", list, new string('e', 200)], $"{Add(list, 1)}"));
                break;
            case 6 when counts.Values.Any(count => count > 0):
                steps.Add((["RANDOMKEY"], null));
                break;
            case < 8:
                steps.Add((["GET", key], $"{Add(key, 0)}"));
                break;
            default:
                steps.Add((["INCR", key], $"{Add(key, 1)}"));
                break;
        }
    }

    private async Task<TimeSpan> RunAsync(Member node, int seed)
    {
        using var client = node.Connect();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        var (random, counts, longest) = (new Random(seed), new Dictionary<string, int>(), TimeSpan.Zero);
        while (await timer.WaitForNextTickAsync() && !_stop.IsCancellationRequested)
        {
            List<(string[] Command, string? Reply)> steps = [];
            for (int depth = random.Next(1, Depth); steps.Count < depth;) Plan(steps, random, counts, $"exact:{seed}");
            long began = Stopwatch.GetTimestamp();
            // In two parts, so that the second may be read while the first is in flight.
            await client.SendAsync(steps.Take(steps.Count / 2).Select(step => step.Command));
            await client.SendAsync(steps.Skip(steps.Count / 2).Select(step => step.Command));
            foreach (var (step, reply) in steps.Zip(await client.ReceiveAsync(steps.Count)))
                Assert.True(Fits(reply, step.Reply), $"{string.Join(' ', step.Command)}: {reply} in place of {step.Reply}");
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
            Interlocked.Increment(ref _pipelines);
        }

        return longest;
    }
}
