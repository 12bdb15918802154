using System.Collections.Concurrent;
using System.Text;
using Cluster.Feed;

namespace Cluster.Scenarios.Harness;

/// <summary>Follows the feed of a slot through all nodes, and collects the values that each string is set to.</summary>
internal sealed class ChangeCollector : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, ConcurrentQueue<string>> _values = [];
    private readonly FeedClient _feed;
    private readonly Task _running;
    private volatile string? _cursor;

    /// <param name="cursor">Null for the slot's own beginning.</param>
    public ChangeCollector(IEnumerable<Member> nodes, string slot, string? cursor = null)
    {
        _feed = ClientOf(nodes, slot);
        _cursor = cursor;
        _running = Task.Run(RunAsync);
    }

    /// <summary>The keys that it has received.</summary>
    public int Count => _values.Count;

    public static FeedClient ClientOf(IEnumerable<Member> nodes, string slot) => new(
        slot, nodes.Select(node => new Uri($"http://{node.Host.Address}:{node.HttpPort}/")),
        new FeedClientOptions { TakesEdits = true, RetryFor = TimeSpan.FromMinutes(5) });

    /// <summary>In the order of the feed. It throws if the reading has failed.</summary>
    public string[] ValuesOf(string key)
    {
        if (_running.IsCompleted) _running.GetAwaiter().GetResult();
        return _values.TryGetValue(key, out var values) ? [.. values] : [];
    }

    public Task ConfirmAsync() => _feed.ConfirmAsync(_cursor!);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        try
        {
            await _running;
        }
        catch (OperationCanceledException)
        {
            // That is how a reading ends.
        }

        _feed.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        await foreach (var batch in _feed.ReadAsync(_cursor, cancellationToken: _stop.Token))
        {
            _cursor = batch.Cursor;
            foreach (var change in batch.Changes.Where(change => change.Operation == "set"))
                _values.GetOrAdd(TextOf(change.Key), _ => []).Enqueue(TextOf(change.Arguments[0]));
        }

        static string TextOf(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
    }
}
