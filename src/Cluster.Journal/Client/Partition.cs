using Akka.Persistence.Replicated.Queries;
using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>A sixteenth of a journal. It lies in one hash slot, so it stays whole however the slots are spread over shards.</summary>
internal sealed class Partition
{
    private readonly Store _store;
    private readonly Lock _lock = new();
    private readonly Func<Route> _route, _leaseRoute;
    private Task<long>? _search, _found;

    public Partition(Store store, int number, string key)
    {
        (_store, Number, Key) = (store, number, key);
        (_route, _leaseRoute) = (() => store.RouteTo(KnownShard!.Value), () => store.RouteTo(KnownShard!.Value, isForLeases: true));
        (Appender, Tail) = (new Appender(store, this), new SharedTail(store, this));
    }

    public int Number { get; }

    public string Key { get; }

    public Appender Appender { get; }

    public SharedTail Tail { get; }

    public long? KnownShard => Volatile.Read(ref _found)?.Result;

    /// <summary>As last heard. It only selects a connection and groups keys, so a move that has outdated it does no harm.</summary>
    public Task<long> ShardAsync() => Volatile.Read(ref _found) ?? LocateAsync();

    /// <summary>Asks for the shard again. Commands go the old way meanwhile.</summary>
    public Task<long> LocateAsync()
    {
        lock (_lock) return _search is null or { IsCompleted: true } ? _search = FindShardAsync() : _search;
    }

    public Task<Reply> CallAsync(Request request) => CallAsync(_route, request, timeout: null);

    public Task<Reply> CallForLeaseAsync(Request request, TimeSpan timeout) => CallAsync(_leaseRoute, request, timeout);

    public Task<long> HighestAsync(string id) => LastAsync(SeriesNames.Events(id));

    public async Task<long> LastAsync(string series) =>
        (await CallAsync(Request.Of("JOURNAL.LAST", series, Key)).ConfigureAwait(false))[0].Number;

    /// <param name="claim">That of a migration.</param>
    public async Task DeleteAsync(string id, long last, string? claim = null)
    {
        var request = Request.Of("JOURNAL.DELETE", Key, id).Add(last).WithClaim(claim);
        for (long through = 0; through < last;) through = (await CallAsync(request).ConfigureAwait(false)).Number;
    }

    /// <summary>The entries of a range, page by page. The next page travels while the caller works.</summary>
    /// <param name="isLocal">A replica is asked first. The series must have reached <paramref name="last"/> on the leader (C88).</param>
    public async IAsyncEnumerable<List<Entry>> ReadAsync(string series, long first, long last, bool isLocal = false)
    {
        for (var next = first <= last ? Ask(Math.Max(first, 0)) : null; next is not null;)
        {
            var page = await next.ConfigureAwait(false);
            next = page[0].Number < last ? Ask(page[0].Number + 1) : null;
            if (page[1].Bytes is { Length: > 0 } bytes) yield return Entry.ReadAll(bytes);
        }

        Task<Reply> Ask(long from)
        {
            var read = Request.Of("JOURNAL.READ", Key, series).Add(from).Add(Math.Max(last, 0));
            return isLocal ? ReadLocallyAsync(read) : CallAsync(read);
        }
    }

    private async Task<Reply> ReadLocallyAsync(Request read)
    {
        try
        {
            return await _store.LocalRoute.CallAsync(new Request().Add(read).Add("REACHED")).ConfigureAwait(false);
        }
        catch (RefusedException refusal) when (refusal.Code == RedisCode.Behind)
        {
            return await CallAsync(read).ConfigureAwait(false);
        }
    }

    private async Task<Reply> CallAsync(Func<Route> route, Request request, TimeSpan? timeout)
    {
        using var operation = Operation.Start("cluster.journal", _store.Settings.Name, request.Name!);
        try
        {
            await ShardAsync().ConfigureAwait(false);
            var reply = await route().CallAsync(request, timeout, route).ConfigureAwait(false);
            if (operation is not null && route().Endpoint is { } node) operation.SetNode(node.Host, node.Port);
            return reply;
        }
        catch (Exception failure) when (operation is not null)
        {
            operation.Fail(failure, failure is RefusedException ? RedisError.WordOf(failure.Message) : null);
            throw;
        }
    }

    private async Task<long> FindShardAsync()
    {
        using var life = new Lifetime(_store.Life);
        var reply = await new Route(_store.Settings, life.Token).CallAsync(Request.Of("JOURNAL.SHARD", Key)).ConfigureAwait(false);
        Volatile.Write(ref _found, Task.FromResult(reply.Number));
        return reply.Number;
    }
}
