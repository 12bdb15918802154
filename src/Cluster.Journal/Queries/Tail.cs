using System.Runtime.CompilerServices;
using ClusterConnections;

namespace Akka.Persistence.Replicated.Queries;

/// <summary>
/// Reads a series of all partitions in the order of offsets. C43: it closes every partition through a time before it reads up to that
/// time, so no entry can appear behind an offset that it has given out.
/// </summary>
internal sealed class Tail(Store store, string series, bool readsLocally = false)
{
    /// <summary>C87: a migrated event has this time, in the year 2001, plus its place in the order of its table.</summary>
    public const long MigratedTime = 1_000_000_000_000_000, OrderingMax = MigratedTime / 2;

    private const int PartitionBits = 8, PageEntries = 256, LostOffsetsMax = 4096;
    private const long Year = 365 * TimeSpan.MicrosecondsPerDay;

    /// <summary>The highest offset that the migrated event with that ordering can have.</summary>
    public static long OffsetAfter(long ordering) => ((MigratedTime + ordering + 1) << PartitionBits) - 1;

    public static long OffsetOf(long time, int partition) => (time << PartitionBits) + partition;

    /// <summary>Pages of the entries after an offset. Their numbers are their offsets.</summary>
    public async IAsyncEnumerable<List<Entry>> ReadAsync(long after, bool isLive, [EnumeratorCancellation] CancellationToken stop = default)
    {
        using var shards = new PartitionGroups(store, series, stop);
        long[] lasts = await shards.AskAsync(Request.Of("JOURNAL.LAST", series)).ConfigureAwait(false);
        if (after is not (0 or long.MaxValue))
        {
            await CheckAsync(after, lasts.Max()).ConfigureAwait(false);
            await CheckNotLostAsync(after, lasts.Max()).ConfigureAwait(false);
        }

        do
        {
            long horizon = lasts.Max(), done = TimeReadIn(store.Partitions[^1], after);
            while (horizon <= done)
            {
                if (!isLive) yield break;
                horizon = await shards.WaitAsync(done).ConfigureAwait(false);
            }

            lasts = await shards.AskAsync(Request.Of("JOURNAL.CLOSE", series).Add(horizon)).ConfigureAwait(false);
            var cursors = store.Partitions.Select(one =>
                new Cursor(one, one.ReadAsync(series, TimeReadIn(one, after) + 1, Math.Min(horizon, lasts[one.Number]), readsLocally)));
            await foreach (var page in MergeAsync([.. cursors]).ConfigureAwait(false)) yield return page;
            after = OffsetOf(horizon, store.Partitions[^1].Number);
        }
        while (isLive);
    }

    /// <summary>Counters lie decades below the times of a journal, and ticks decades above. Wrong clocks widen the range.</summary>
    private async Task CheckAsync(long offset, long newest)
    {
        long time = offset >> PartitionBits, now = 1000 * DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (time >= MigratedTime && time <= Math.Max(now, newest) + Year) return;
        foreach (var partition in store.Partitions)
        {
            var witnesses = time < MigratedTime
                ? partition.ReadAsync(SeriesNames.Ids, 0, time)
                : partition.ReadAsync(SeriesNames.All, time - Year, long.MaxValue);
            if (await witnesses.AnyAsync().ConfigureAwait(false)) return;
        }

        throw new ArgumentException($"The offset {offset} is not of this journal. After `cluster journal migrate`, convert it with "
            + $"{nameof(ReplicatedReadJournal)}.{nameof(ReplicatedReadJournal.FromSqlOffset)}. Otherwise start at NoOffset.");
    }

    /// <summary>
    /// C42: no offset is ahead of its partition's time, unless a restore has set that back. New events would get lower offsets than such
    /// a one, and the query would skip them.
    /// </summary>
    private async Task CheckNotLostAsync(long offset, long newest)
    {
        long time = offset >> PartitionBits;
        if (!store.LostOffsets.ContainsKey(offset) && (time <= newest || time <= await PresentAsync().ConfigureAwait(false))) return;
        if (store.LostOffsets.Count < LostOffsetsMax) store.LostOffsets[offset] = true;
        throw new ArgumentException($"The offset {offset} is ahead of this journal, so the query would skip new events. "
            + "After a restore or a drop, rebuild the projection from NoOffset.");
    }

    /// <summary>The highest time of all partitions and their leaders' clocks. It is unknown to a user who may not ask.</summary>
    private async Task<long> PresentAsync()
    {
        try
        {
            var times = store.Partitions.Select(one => one.CallAsync(Request.Of("JOURNAL.PEEK", one.Key, SeriesNames.Clock)));
            return (await Task.WhenAll(times).ConfigureAwait(false)).Max(reply => reply.Number);
        }
        catch (RefusedException refusal) when (refusal.Code == RedisCode.NoPerm)
        {
            return long.MaxValue;
        }
    }

    private static long TimeReadIn(Partition partition, long offset) => Math.Max(0, offset - partition.Number) >> PartitionBits;

    private static async IAsyncEnumerable<List<Entry>> MergeAsync(Cursor[] cursors)
    {
        bool[] hasEntry = await Task.WhenAll(cursors.Select(cursor => cursor.AdvanceAsync().AsTask())).ConfigureAwait(false);
        var queue = new PriorityQueue<Cursor, long>(cursors.Where((_, i) => hasEntry[i]).Select(one => (one, one.Current.Number)));
        while (queue.Count > 0)
        {
            List<Entry> page = [];
            for (int bytes = 0; page.Count < PageEntries && bytes < 1 << 20 && queue.TryDequeue(out var cursor, out _);)
            {
                page.Add(cursor.Current);
                bytes += cursor.Current.Rest.Length;
                if (await cursor.AdvanceAsync().ConfigureAwait(false)) queue.Enqueue(cursor, cursor.Current.Number);
            }

            yield return page;
        }
    }

    private sealed class Cursor(Partition partition, IAsyncEnumerable<List<Entry>> pages)
    {
        private readonly IAsyncEnumerator<List<Entry>> _pages = pages.GetAsyncEnumerator();
        private int _left;

        public Entry Current { get; private set; }

        public async ValueTask<bool> AdvanceAsync()
        {
            if (_left == 0 && await _pages.MoveNextAsync().ConfigureAwait(false)) _left = _pages.Current.Count;
            if (_left == 0) return false;
            var entry = _pages.Current[^_left--];
            Current = new Entry(OffsetOf(entry.Number, partition.Number), entry.Rest);
            return true;
        }
    }
}
