using Cluster.Feed;
using Xunit;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Two consumers. One follows a slot of elements all the time. The other has a slot of the kind consumer, and reads it only at the end.
/// </summary>
internal sealed class FeedLoad(Member[] nodes) : IAsyncDisposable
{
    private ChangeCollector? _following;

    /// <summary>The keys that the following consumer has received.</summary>
    public int[] Counts => [_following!.Count];

    /// <summary>Both slots have all later writes.</summary>
    public async Task StartAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (string kind in (string[])["consumer", "elements"])
        {
            await Poll.UntilAsync($"the slot '{kind}' exists", async () =>
            {
                using var reply = await http.PostAsync($"http://127.0.0.1:{nodes[0].HttpPort}/api/slots/{kind}?kind={kind}", null);
                return reply.IsSuccessStatusCode ? null : await reply.Content.ReadAsStringAsync();
            });
        }

        using var feed = ChangeCollector.ClientOf(nodes, "elements");
        var first = await feed.ReadAsync(range: FeedRange.FromNow).FirstAsync();
        _following = new ChangeCollector(nodes, "elements", first.Cursor);
    }

    /// <summary>Each feed has each acknowledged write once, and no refused one. The slot of elements has caused notes for both.</summary>
    public async Task VerifyAsync(IReadOnlyList<Write> writes)
    {
        var keys = writes.ToLookup(write => write.Outcome, write => write.Key);
        await using var late = new ChangeCollector(nodes, "consumer");
        foreach (var feed in new[] { _following!, late })
        {
            await Poll.UntilAsync("a feed has every acknowledged write", () =>
                Task.FromResult(keys[WriteOutcome.Acknowledged].FirstOrDefault(key => feed.ValuesOf(key) is [])));
            Assert.DoesNotContain(writes, write => feed.ValuesOf(write.Key).Length > 1);
            Assert.DoesNotContain(keys[WriteOutcome.Refused], key => feed.ValuesOf(key) is not []);
        }
    }

    public ValueTask DisposeAsync() => _following?.DisposeAsync() ?? default;
}
