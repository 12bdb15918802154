using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Storage.Time;

namespace Cluster.Shards.PageLogs;

/// <summary>
/// The history of one paged database in the system keys of a shard (docs/design/page-log.md). Level 0 holds every transaction.
/// Higher levels hold what the owner has merged from them. The bytes of an entry are opaque here. Thread-safe.
/// </summary>
internal sealed class PageLog : IPageLogReader
{
    private const int EntriesPerRead = 256;

    private static readonly TimeSpan AdmissionPause = TimeSpan.FromMilliseconds(50);

    private readonly bool _local;

    /// <summary>The log KIND/NAME, in whichever shard has the key NAME of database 0.</summary>
    public PageLog(ShardRouter router, string kind, string name)
        : this(new RoutedShardKeys(router, HashSlot.Of(Encoding.UTF8.GetBytes(name))), $"{kind}/{name}") =>
        Clock = router.Clock;

    internal PageLog(IShardKeys keys, string name, bool local = false) => (Keys, Name, _local) = (keys, name, local);

    public string Name { get; }

    /// <summary>The log as this node's replica has it: committed, possibly behind, and readable without a quorum.</summary>
    public PageLog Local => new(Keys, Name, local: true);

    internal IShardKeys Keys { get; }

    /// <summary>That of the node; null for a log outside one.</summary>
    internal HybridClock? Clock { get; }

    /// <summary>The key that the first entry of a level sets, in a new or cleared log.</summary>
    public static byte[] FirstEntryKey(string name, int level) => PageLogFormat.EntryKey(name, level, 0);

    public async Task<PageLogHead> ReadHeadAsync(CancellationToken cancellation) =>
        PageLogFormat.ReadHead(await GetAsync(PageLogFormat.HeadKey(Name), cancellation).ConfigureAwait(false));

    public async Task<IReadOnlyList<PageLogEntry>> ListAsync(int level, long after, CancellationToken cancellation)
    {
        var state = (await ReadHeadAsync(cancellation).ConfigureAwait(false)).Levels[level];
        var found = new List<PageLogEntry>();
        // Each entry ends later than the one before it, which bounds their number.
        long start = Math.Max(state.Start, state.End - Math.Max(0, state.Last - after));
        for (long end = state.End; end > start; end -= EntriesPerRead)
        {
            var entries = await ReadEntriesAsync(level, Math.Max(start, end - EntriesPerRead), end, cancellation).ConfigureAwait(false);
            found.AddRange(entries.Where(entry => entry.Last > after).Reverse());
            if (entries.Count == 0 || entries[0].Last <= after) break;
        }

        found.Reverse();
        return found;
    }

    public async Task<byte[]> ReadPartAsync(int level, long last, long part, CancellationToken cancellation) =>
        await GetAsync(PageLogFormat.PartKey(Name, level, last, part), cancellation).ConfigureAwait(false)
        ?? throw NoPart(level, last, part);

    /// <summary>Asks the holder of a generation to release its lease. Only advice: no invariant depends on it.</summary>
    public Task RequestReleaseAsync(long generation, CancellationToken cancellation) =>
        Keys.SetAsync(PageLogFormat.RequestKey(Name), PageLogFormat.WriteRequest(generation)).WaitAsync(cancellation);

    /// <summary>The generation of the last request, or 0.</summary>
    public async Task<long> ReadReleaseRequestAsync(CancellationToken cancellation) =>
        PageLogFormat.ReadRequest(await GetAsync(PageLogFormat.RequestKey(Name), cancellation).ConfigureAwait(false));

    /// <summary>Queues among the writes that a throttled shard holds, and changes nothing. It holds up no change of the lease.</summary>
    internal async Task AwaitAdmissionAsync(CancellationToken cancellation)
    {
        byte[] key = PageLogFormat.AdmissionKey(Name);
        while (true)
        {
            try
            {
                await Keys.ExchangeAsync(key, WatchToken.Unknown, [new(key)]).WaitAsync(cancellation).ConfigureAwait(false);
                return;
            }
            catch (PageLogException e) when (e.Problem == PageLogProblem.Unavailable)
            {
                // The shard holds a write only for its timeout.
                await Task.Delay(AdmissionPause, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>What a writer has stored last with <see cref="PageLogWriter.StoreBatonsAsync"/>.</summary>
    internal async Task<long[]> ReadBatonsAsync(CancellationToken cancellation) =>
        PageLogFormat.ReadBatons(await GetAsync(PageLogFormat.BatonsKey(Name), cancellation).ConfigureAwait(false));

    /// <summary>What a writer has stored last with <see cref="PageLogWriter.ReserveKeysAsync"/>.</summary>
    internal async Task<Dictionary<long, long>> ReadReservedKeysAsync(CancellationToken cancellation) =>
        PageLogFormat.ReadReservedKeys(await GetAsync(PageLogFormat.ReservedKeysKey(Name), cancellation).ConfigureAwait(false));

    /// <summary>For each of some logs of this one's shard, the stored head and release request. Any change of a log changes them.</summary>
    internal async Task<byte[]?[][]> ReadRootsAsync(IEnumerable<PageLog> logs)
    {
        byte[][] keys = [.. logs.SelectMany(log => (byte[][])[PageLogFormat.HeadKey(log.Name), PageLogFormat.RequestKey(log.Name)])];
        return [.. (await Keys.GetAsync(keys, _local).ConfigureAwait(false)).Chunk(2)];
    }

    /// <summary>The first parts of as many leading entries as one round trip takes: at least one, and at most a part's bytes.</summary>
    internal async Task<byte[][]> ReadFirstPartsAsync(IEnumerable<PageLogEntry> entries, CancellationToken cancellation)
    {
        long room = PageLogEntry.PartBytes;
        var taken = entries.Take(EntriesPerRead).TakeWhile(entry => (room -= Math.Min(entry.Bytes, PageLogEntry.PartBytes)) >= 0).ToList();
        var parts = await Keys.GetAsync(taken.ConvertAll(entry => PageLogFormat.PartKey(Name, entry.Level, entry.Last, 0)), _local)
            .WaitAsync(cancellation).ConfigureAwait(false);
        return [.. taken.Zip(parts, (entry, part) => part ?? throw NoPart(entry.Level, entry.Last, 0))];
    }

    /// <summary>The notes of consecutive transactions. Null for one that has none, or was trimmed.</summary>
    internal Task<byte[]?[]> ReadNotesAsync(long first, int count, CancellationToken cancellation) =>
        Keys.GetAsync([.. Enumerable.Range(0, count).Select(i => PageLogFormat.NoteKey(Name, first + i))], _local).WaitAsync(cancellation);

    /// <summary>At most <see cref="EntriesPerRead"/> entries from an index on, without those that were trimmed meanwhile.</summary>
    internal async Task<List<PageLogEntry>> ReadEntriesAsync(int level, long start, long end, CancellationToken cancellation)
    {
        var keys = new byte[Math.Min(EntriesPerRead, end - start)][];
        if (keys.Length == 0) return [];
        for (int i = 0; i < keys.Length; i++) keys[i] = PageLogFormat.EntryKey(Name, level, start + i);
        var values = await Keys.GetAsync(keys, _local).WaitAsync(cancellation).ConfigureAwait(false);
        return [.. values.OfType<byte[]>().Select(value => PageLogFormat.ReadEntry(level, value))];
    }

    private PageLogException NoPart(int level, long last, long part) =>
        new(PageLogProblem.NotFound, $"{Name} has no part {part} of transaction {last} at level {level}");

    private async Task<byte[]?> GetAsync(byte[] key, CancellationToken cancellation) =>
        (await Keys.GetAsync([key], _local).WaitAsync(cancellation).ConfigureAwait(false))[0];
}
