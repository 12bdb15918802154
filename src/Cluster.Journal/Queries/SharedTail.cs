using Waiter = System.Threading.Tasks.TaskCompletionSource<System.Exception?>;

namespace Akka.Persistence.Replicated.Queries;

/// <summary>Follows all events of a partition on one connection, and wakes those who wait for their series. It ends when idle.</summary>
internal sealed class SharedTail(Store store, Partition partition)
{
    private readonly Dictionary<string, HashSet<Waiter>> _waiters = [];

    /// <summary>The time from which it follows. Null while it does not run.</summary>
    private Task<long>? _start;

    /// <summary>Once this completes, any later entry of the series completes the waiter. A failure is its result.</summary>
    public Task AddAsync(string series, Waiter waiter)
    {
        lock (_waiters)
        {
            if (!_waiters.TryGetValue(series, out var some)) _waiters[series] = some = [];
            some.Add(waiter);
            if (_start is not null) return _start;
            var start = _start = partition.LastAsync(SeriesNames.All);
            _ = Task.Run(() => FollowAsync(start));
            return start;
        }
    }

    public void Remove(string series, Waiter waiter)
    {
        lock (_waiters)
            if (_waiters.TryGetValue(series, out var some) && some.Remove(waiter) && some.Count == 0) _waiters.Remove(series);
    }

    private async Task FollowAsync(Task<long> start)
    {
        using var life = new Lifetime(store.Life);
        var watch = new SeriesWatch(store, SeriesNames.All, [partition], life.Token, new Route(store.Settings, life.Token));
        try
        {
            for (long seen = await start, last; ; seen = Math.Max(seen, last))
            {
                last = await watch.WaitAsync(seen);
                lock (_waiters)
                {
                    if (_waiters.Count == 0) _start = null;
                    if (_start is null) return;
                }

                await foreach (var page in partition.ReadAsync(SeriesNames.All, seen + 1, last)) page.ForEach(Announce);
                if (last > seen) Wake([SeriesNames.All, SeriesNames.Ids]);
            }
        }
        catch (Exception failure)
        {
            lock (_waiters)
            {
                _start = null;
                Wake([.. _waiters.Keys], failure);
            }
        }
    }

    private void Announce(Entry entry)
    {
        entry.TakeNumber();
        string id = entry.TakeText();
        Wake([SeriesNames.Events(id), .. StoredEvent.Read(entry).Tags.Select(SeriesNames.Tag)]);
    }

    private void Wake(string[] series, Exception? failure = null)
    {
        lock (_waiters)
        {
            foreach (string name in series)
            {
                if (!_waiters.Remove(name, out var some)) continue;
                foreach (var waiter in some) waiter.TrySetResult(failure);
            }
        }
    }
}
