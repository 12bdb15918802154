using System.Collections.Concurrent;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Tests.Support;

/// <summary>A real shard whose writes a test can lose, repeat or delay. Remembers every key that was ever named in one.</summary>
internal sealed class ObservedKeys(ShardRouter router) : IShardKeys
{
    private readonly RoutedShardKeys _shard = new(router, slot: 0);
    private readonly HashSet<string> _named = [];

    /// <summary>Runs in place of a write and gets the function that sends it.</summary>
    public Func<Func<Task<WatchedValue>>, Task<WatchedValue>>? OnWrite { get; set; }

    /// <summary>Likewise for an exchange without changes.</summary>
    public Func<Func<Task<WatchedValue>>, Task<WatchedValue>>? OnConfirm { get; set; }

    /// <summary>Runs before the result of a read is returned, with its bytes.</summary>
    public Func<int, Task>? OnRead { get; set; }

    /// <summary>The exchanges that change nothing, and still reach the shard as writes.</summary>
    public int WriteConfirmations { get; private set; }

    /// <summary>The bytes that each read has returned.</summary>
    public ConcurrentQueue<int> Reads { get; } = [];

    public async Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local)
    {
        var values = await _shard.GetAsync(keys, local);
        Reads.Enqueue(values.Sum(value => value?.Length ?? 0));
        if (OnRead is { } observe) await observe(values.Sum(value => value?.Length ?? 0));
        return values;
    }

    public Task SetAsync(byte[] key, byte[] value) => _shard.SetAsync(key, value);

    public Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes)
    {
        _named.UnionWith(changes.Select(change => Convert.ToHexString(change.Key)));
        Task<WatchedValue> Send() => _shard.ExchangeAsync(guard, token, changes);
        bool confirmsWrite = changes is [{ Value: null }];
        WriteConfirmations += confirmsWrite ? 1 : 0;
        return (changes.Count > 0 && !confirmsWrite ? OnWrite : OnConfirm) is { } intercept ? intercept(Send) : Send();
    }

    public async Task<int> CountStoredAsync() =>
        (await GetAsync([.. _named.Select(Convert.FromHexString)], local: false)).Count(value => value is not null);
}
