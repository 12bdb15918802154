using System.Collections.Concurrent;
using Akka.Actor;

namespace Akka.Persistence.Replicated.Client;

/// <summary>A client's view of one journal: the partitions, and the routes to their shards.</summary>
internal sealed class Store
{
    /// <summary>One for each partition. Their hash slots are evenly spaced. Stored data depends on them.</summary>
    private static readonly int[] HashTags = [18, 455, 83, 223, 105, 443, 95, 235, 265, 375, 413, 155, 273, 363, 405, 48];

    private readonly ConcurrentDictionary<(long Shard, bool IsForLeases), Route> _routes = new();
    private long _time;

    public Store(StoreSettings settings, CancellationToken life)
    {
        (Settings, Life, LocalRoute) = (settings, life, new Route(settings, life) { ReadsLocally = true });
        Partitions = [.. HashTags.Select((tag, number) => new Partition(this, number, $"journal:{Settings.Name}:{{{tag}}}"))];
    }

    public StoreSettings Settings { get; }

    public Partition[] Partitions { get; }

    public CancellationToken Life { get; }

    /// <summary>For all shards.</summary>
    public Route LocalRoute { get; }

    /// <summary>The connections that live queries may hold for themselves.</summary>
    public SemaphoreSlim WatchConnections { get; } = new(32);

    /// <summary>Offsets that were ahead of this journal. They stay wrong when its times have passed them.</summary>
    public ConcurrentDictionary<long, bool> LostOffsets { get; } = new();

    /// <summary>The highest time of an acknowledged append. Later ones get a higher time, whatever their leaders' clocks say.</summary>
    public long Time => Volatile.Read(ref _time);

    /// <summary>That of the section akka.persistence.replicated.</summary>
    public static Store Of(ActorSystem system) => Stores.Of(system).For(StoreSettings.Path, Akka.Configuration.Config.Empty);

    /// <summary>FNV-1a, multiplied once more so that the last letter reaches the top bits. Stored data depends on it.</summary>
    public static int NumberOf(string name)
    {
        uint hash = 0x811c9dc5;
        foreach (char letter in name) hash = (hash ^ letter) * 0x01000193;
        return (int)((hash * 0x9e3779b1) >> 28);
    }

    public Partition PartitionOf(string name) => Partitions[NumberOf(name)];

    /// <summary>Leases have connections of their own, so that no renewal waits behind a snapshot.</summary>
    public Route RouteTo(long shard, bool isForLeases = false) =>
        _routes.GetOrAdd((shard, isForLeases), static (key, store) =>
            new Route(store.Settings, store.Life, () => store.Doubt(key.Shard)), this);

    public void Observe(long time)
    {
        while (Time is var known && known < time) Interlocked.CompareExchange(ref _time, time, known);
    }

    /// <summary>Healthy if the leader of every partition answers, and the journal is open.</summary>
    public async Task<PersistenceHealthCheckResult> CheckHealthAsync()
    {
        try
        {
            await Task.WhenAll(Partitions.Select(one => one.LastAsync(SeriesNames.Ids)))
                .WaitAsync(TimeSpan.FromSeconds(3)).ConfigureAwait(false);
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Healthy);
        }
        catch (Exception failure) when (failure is IOException or TimeoutException)
        {
            string cause = failure is TimeoutException ? "Not every shard has answered within 3 s." : failure.Message;
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, cause, failure);
        }
    }

    /// <summary>Partitions that a move has parted would pull their common connection from one leader to the other.</summary>
    private void Doubt(long shard)
    {
        foreach (var partition in Partitions)
        {
            // After a failed search the next redirection starts another.
            if (partition.KnownShard == shard)
                _ = partition.LocateAsync().ContinueWith(static search => search.Exception, TaskScheduler.Default);
        }
    }
}
