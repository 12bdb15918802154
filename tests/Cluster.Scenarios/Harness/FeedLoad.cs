using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Cluster.Feed;
using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>A consumer of each change feed. Each counts the writes by key, and resumes at its position on another node.</summary>
internal sealed class FeedLoad : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, int> _ofStrings = [], _ofElements = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];
    private readonly Uri[] _nodes;
    private readonly FeedClient _elements;

    public FeedLoad(Member[] nodes)
    {
        _nodes = [.. nodes.Select(node => new Uri($"http://127.0.0.1:{node.HttpPort}/"))];
        _elements = new FeedClient("elements", _nodes);
    }

    /// <summary>The keys that each feed has delivered.</summary>
    public int[] Counts => [_ofStrings.Count, _ofElements.Count];

    /// <summary>Both feeds have all later writes.</summary>
    public async Task StartAsync(IEnumerable<int> shards)
    {
        await Poll.UntilAsync("the slot of strings exists", async () =>
        {
            using var reply = await _http.PostAsync(new Uri(_nodes[0], "api/slots/strings"), null);
            return reply.IsSuccessStatusCode ? null : await reply.Content.ReadAsStringAsync();
        });
        await _elements.CreateAsync();
        var first = await _elements.ReadAsync(range: FeedRange.FromNow).FirstAsync();
        _running.Add(Task.Run(() => ReadElementsAsync(first.Cursor)));
        _running.AddRange(shards.Select(shard => Task.Run(() => ReadStringsAsync(shard))));
    }

    /// <summary>Each feed delivers each acknowledged write once, and no refused one.</summary>
    public async Task VerifyAsync(IReadOnlyList<Write> writes)
    {
        var keys = writes.ToLookup(write => write.Outcome, write => write.Key);
        foreach (var delivered in new[] { _ofStrings, _ofElements })
        {
            await Poll.UntilAsync("a feed has every acknowledged write", async () =>
            {
                foreach (var ended in _running.Where(task => task.IsCompleted)) await ended;
                return keys[WriteOutcome.Acknowledged].FirstOrDefault(key => !delivered.ContainsKey(key));
            });
            Assert.DoesNotContain(writes, write => delivered.GetValueOrDefault(write.Key) > 1);
            Assert.DoesNotContain(keys[WriteOutcome.Refused], delivered.ContainsKey);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        try
        {
            await Task.WhenAll(_running);
        }
        catch (OperationCanceledException)
        {
            // That is how a reading ends.
        }

        _elements.Dispose();
        _http.Dispose();
        _stop.Dispose();
    }

    private static void Count(ConcurrentDictionary<string, int> delivered, string key) => delivered.AddOrUpdate(key, 1, (_, n) => n + 1);

    private async Task ReadElementsAsync(string cursor)
    {
        await foreach (var batch in _elements.ReadAsync(cursor, cancellationToken: _stop.Token))
        {
            foreach (var change in batch.Changes.Where(change => change.Operation == "set"))
                Count(_ofElements, Encoding.UTF8.GetString(change.Key.Span));
        }
    }

    private async Task ReadStringsAsync(int shard)
    {
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (long after = 0, attempt = 0; await pause.WaitForNextTickAsync(_stop.Token); attempt++)
        {
            try
            {
                var url = new Uri(_nodes[attempt % _nodes.Length], $"api/changes/strings?shard={shard}&after={after}&maxValue=0");
                using var reply = await _http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead, _stop.Token);
                Assert.True((int)reply.StatusCode is 200 or 503, $"{url}: {reply.StatusCode}");
                using var lines = new StreamReader(await reply.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(_stop.Token));
                for (List<string> keys = []; await lines.ReadLineAsync(_stop.Token) is { } text;)
                {
                    var line = JsonElement.Parse(text);
                    if (line.TryGetProperty("key", out var key)) keys.Add(key.GetString()!);
                    if (!line.TryGetProperty("upTo", out var through)) continue;
                    keys.ForEach(name => Count(_ofStrings, name));
                    keys.Clear();
                    after = through.GetInt64();
                }
            }
            catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
            {
                // The node is down, starting or stopping. The next one continues.
            }
        }
    }
}
