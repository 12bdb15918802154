using System.Runtime.CompilerServices;

namespace Akka.Persistence.Replicated;

/// <summary>
/// Reads a series of all partitions in the order of offsets. C43: it closes every partition through a time before it reads up to that
/// time, so no entry can appear behind an offset that it has given out.
/// </summary>
internal sealed class Feed(Store store, string series)
{
    private const int PartitionBits = 8, PageEntries = 256;

    public static long OffsetOf(long time, Partition partition) => (time << PartitionBits) + partition.Number;

    /// <summary>Pages of the entries after an offset. Their numbers are their offsets.</summary>
    public async IAsyncEnumerable<List<Entry>> ReadAsync(long after, bool isLive, [EnumeratorCancellation] CancellationToken stop = default)
    {
        using var shards = new PartitionGroups(store, series, stop);
        long[] lasts = await shards.AskAsync(Request.Of("JOURNAL.LAST", series)).ConfigureAwait(false);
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
                new Cursor(one, one.ReadAsync(series, TimeReadIn(one, after) + 1, Math.Min(horizon, lasts[one.Number]))));
            await foreach (var page in MergeAsync([.. cursors]).ConfigureAwait(false)) yield return page;
            after = OffsetOf(horizon, store.Partitions[^1]);
        }
        while (isLive);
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
            Current = new Entry(OffsetOf(entry.Number, partition), entry.Rest);
            return true;
        }
    }
}
