using System.Collections.Concurrent;
using Cluster.Scenarios.Harness;
using Xunit;
using static Cluster.Scenarios.Buckets.BucketApi;

namespace Cluster.Scenarios.Buckets;

/// <summary>A client of each node inserts documents into the bucket "load", which has <see cref="Index"/>.</summary>
internal sealed class DocumentLoad : IAsyncDisposable
{
    public const string Index = "POST /load/index {'fields':'n','unique':true}";

    private readonly ConcurrentQueue<int>[] _acknowledged;
    private readonly ConcurrentQueue<int> _rejected = [];
    private readonly Task _running;
    private volatile bool _stopped;
    private int _lastId;

    public DocumentLoad(Member[] nodes, TimeSpan? pace = null)
    {
        _acknowledged = [.. nodes.Select(_ => new ConcurrentQueue<int>())];
        _running = Task.WhenAll(nodes.Zip(_acknowledged, (node, ids) => WriteAsync(node, ids, pace ?? TimeSpan.FromMilliseconds(50))));
    }

    /// <summary>The acknowledged writes through each node.</summary>
    public int[] Counts => [.. _acknowledged.Select(ids => ids.Count)];

    /// <summary>Reads the documents by a scan and by the index.</summary>
    public async Task VerifyAsync(Member node)
    {
        await LinesAsync(node, "GET /load/verify");
        foreach (string query in new[] { "{}", "{'filter':{'n':{'$gt':0}},'sort':'n'}" })
        {
            int[] stored = [.. (await LinesAsync(node, $"POST /load/find {query}")).Select(found => found.GetProperty("n").GetInt32())];
            Assert.Distinct(stored);
            Assert.Empty(_acknowledged.SelectMany(ids => ids).Except(stored));
            Assert.Empty(_rejected.Intersect(stored));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _stopped = true;
        await _running;
    }

    private async Task WriteAsync(Member node, ConcurrentQueue<int> acknowledged, TimeSpan interval)
    {
        using var pace = new PeriodicTimer(interval);
        while (!_stopped && await pace.WaitForNextTickAsync())
        {
            int id = Interlocked.Increment(ref _lastId);
            var reply = await SendAsync(node, $"POST /load/documents {{'_id':{id},'n':{id}}}");
            if (reply.Status == 200) acknowledged.Enqueue(id);
            else if (reply.Status == 503) _rejected.Enqueue(id);
            else Assert.True(reply.Status is 0 or 504, $"{node.Name}: {reply}");
        }
    }
}
