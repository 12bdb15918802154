namespace Akka.Persistence.Replicated;

/// <summary>A sixteenth of a journal. It lies in one hash slot, so it stays whole however the slots are spread over shards.</summary>
internal sealed class Partition
{
    private readonly Store _store;
    private readonly Lock _lock = new();
    private Task<long>? _shard;

    public Partition(Store store, int number, string key)
    {
        (_store, Number, Key) = (store, number, key);
        Appender = new Appender(store, this);
    }

    public int Number { get; }

    public string Key { get; }

    public Appender Appender { get; }

    public Task<long> ShardAsync()
    {
        lock (_lock) return _shard is null or { IsFaulted: true } ? _shard = FindShardAsync() : _shard;
    }

    public async Task<Reply> CallAsync(Request request) =>
        await _store.RouteTo(await ShardAsync().ConfigureAwait(false)).CallAsync(request).ConfigureAwait(false);

    public async Task<long> HighestAsync(string id) =>
        (await CallAsync(Request.Of("JOURNAL.LAST", SeriesNames.Events(id), Key)).ConfigureAwait(false))[0].Number;

    /// <summary>The entries of a range, page by page. The next page travels while the caller works.</summary>
    public async IAsyncEnumerable<List<Entry>> ReadAsync(string series, long first, long last)
    {
        for (var next = first <= last ? Ask(Math.Max(first, 0)) : null; next is not null;)
        {
            var page = await next.ConfigureAwait(false);
            next = page[0].Number < last ? Ask(page[0].Number + 1) : null;
            if (page[1].Bytes is { Length: > 0 } bytes) yield return Entry.ReadAll(bytes);
        }

        Task<Reply> Ask(long from) => CallAsync(Request.Of("JOURNAL.READ", Key, series).Add(from).Add(Math.Max(last, 0)));
    }

    private async Task<long> FindShardAsync()
    {
        using var life = new Lifetime(_store.Life);
        return (await new Route(_store.Settings, life.Token).CallAsync(Request.Of("JOURNAL.SHARD", Key)).ConfigureAwait(false)).Number;
    }
}
