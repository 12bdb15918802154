using ClusterConnections;

namespace Akka.Persistence.Replicated.Queries;

/// <summary>
/// Asks all partitions about a series, with one command for each shard. When a move has parted those of a command, it gets CROSSSLOT. They
/// are then grouped again, and the commands are repeated. One caller at a time.
/// </summary>
internal sealed class PartitionGroups(Store store, string series, CancellationToken stop) : IDisposable
{
    /// <summary>A search for a shard may have begun before the move, and another move may follow.</summary>
    private const int AttemptsMax = 5;

    private Partition[][] _groups = [];
    private SeriesWatch[] _watches = [];

    /// <summary>Of the watches' connections.</summary>
    private Lifetime? _life;

    /// <summary>Sends the command to each shard with the keys of its partitions. Returns the highest time in each partition.</summary>
    public Task<long[]> AskAsync(Request command) => RegroupingAsync(async () =>
    {
        long[] lasts = new long[store.Partitions.Length];
        await Task.WhenAll(_groups.Select(async partitions =>
        {
            var request = new Request().Add(command);
            foreach (var partition in partitions) request.Add(partition.Key);
            var reply = await partitions[0].CallAsync(request).ConfigureAwait(false);
            for (int i = 0; i < partitions.Length; i++) lasts[partitions[i].Number] = reply[i].Number;
        })).ConfigureAwait(false);
        return lasts;
    });

    /// <inheritdoc cref="SeriesWatch.WaitAsync"/>
    public Task<long> WaitAsync(long last) => RegroupingAsync(() => Task.WhenAny(_watches.Select(watch => watch.WaitAsync(last))).Unwrap());

    public void Dispose() => Interlocked.Exchange(ref _life, null)?.Dispose();

    private async Task<T> RegroupingAsync<T>(Func<Task<T>> ask)
    {
        if (_groups is []) await GroupAsync(static partition => partition.ShardAsync()).ConfigureAwait(false);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await ask().ConfigureAwait(false);
            }
            catch (RefusedException e) when (e.Code == RedisCode.CrossSlot && attempt < AttemptsMax)
            {
                await GroupAsync(static partition => partition.LocateAsync()).ConfigureAwait(false);
            }
        }
    }

    private async Task GroupAsync(Func<Partition, Task<long>> shardOf)
    {
        long[] places = await Task.WhenAll(store.Partitions.Select(shardOf)).ConfigureAwait(false);
        Dispose();
        var life = _life = new Lifetime(store.Life, stop);
        _groups = [.. store.Partitions.GroupBy(partition => places[partition.Number], (_, group) => group.ToArray())];
        _watches = [.. _groups.Select(group => new SeriesWatch(store, series, group, life.Token))];
    }
}
