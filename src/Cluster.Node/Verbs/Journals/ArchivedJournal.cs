using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Queries;
using Cluster.Commands.Collections;
using Cluster.Commands.Journals;
using Cluster.Node.Verbs.Archive;
using Cluster.Storage.Keys;
using Entry = Akka.Persistence.Replicated.Client.Entry;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// A journal at a past moment, decoded from its keys (docs/formats/journal.md). Events keep their times, and so their offsets.
/// It leaves out the events behind the mark of a deletion, unfinished snapshots and leases.
/// </summary>
/// <param name="partitions">The keys of its partitions, by their numbers.</param>
internal sealed class ArchivedJournal(ArchivedKeys keys, string[] partitions) : IJournalSource, IDisposable
{
    private const int PageRowsMax = 4000, PageBytes = 8 << 20;

    /// <summary>A head's version and highest number.</summary>
    private const int HeaderBytes = 1 + sizeof(long);

    /// <summary>Whether a migration or a drop had closed it.</summary>
    public bool IsClosed => HasState(PartitionState.Migrating) || IsBeingDropped;

    public bool IsBeingDropped => HasState(PartitionState.Dropping);

    /// <inheritdoc cref="ArchivedKeys.Records"/>
    public long Records => keys.Records;

    /// <param name="journal">Only gives the names of the partitions.</param>
    /// <param name="actor">If set, the events and snapshots of other ids are left out, and so are the indexes.</param>
    public static async Task<ArchivedJournal> ReadAsync(ArchivedMoment moment, Store journal, string? actor, CancellationToken cancellation)
    {
        string[] partitions = [.. journal.Partitions.Select(partition => partition.Key)];
        return new(await ArchivedKeys.ReadAsync(moment, KeysOf(partitions, actor), cancellation), partitions);
    }

    public void Dispose() => keys.Dispose();

    /// <summary>The list of ids of a partition. An entry's number is the time at which its id had its first event.</summary>
    public IEnumerable<Entry> IdsOf(int partition) => Read(KeyOf(partitions[partition], JournalKeys.Ids), first: 0);

    public long HighestOf(string id) => LastOf(KeyOf(id, JournalKeys.Events, id));

    public IEnumerable<long> SnapshotNumbersOf(string id) => Read(KeyOf(id, JournalKeys.Snapshots, id), first: 0).Select(one => one.Number);

    public SourceRow? SnapshotAt(string id, long number) => Read(KeyOf(id, JournalKeys.Snapshots, id), number)
        .TakeWhile(entry => entry.Number == number).Select(entry => SnapshotOf(id, entry)).FirstOrDefault();

    public IEnumerable<SourceRow> EventsFrom(string id, long first)
    {
        long hidden = keys.Get(KeyOf(id, JournalKeys.Deletion, id)) is { } mark ? new Entry(0, mark).TakeNumber() : 0;
        return Read(KeyOf(id, JournalKeys.Events, id), Math.Max(first, hidden + 1)).Select(entry =>
        {
            long time = entry.TakeNumber();
            string[] tags = new string[entry.TakeNumber()];
            for (int i = 0; i < tags.Length; i++) tags[i] = entry.TakeText();
            return new SourceRow(id, entry.Number, time, tags, entry.Rest.ToArray());
        });
    }

    public Task<long> LastOrderingAsync() =>
        Task.FromResult(Math.Max(0, partitions.Max(one => LastOf(KeyOf(one, JournalKeys.All))) - Tail.MigratedTime));

    public IAsyncEnumerable<List<SourceRow>> EventsAfter(long ordering) => InPages(InOrderAfter(Tail.MigratedTime + ordering));

    public IAsyncEnumerable<List<SourceRow>> EventsOf(string id) => InPages(EventsFrom(id, first: 1));

    public IAsyncEnumerable<List<SourceRow>> SnapshotsOf(string id) =>
        InPages(Read(KeyOf(id, JournalKeys.Snapshots, id), first: 0).Select(entry => SnapshotOf(id, entry)));

    public Task<long> MarkOfAsync(string id) => Task.FromResult(HighestOf(id));

    public Task<HashSet<string>> IdsAsync() => Task.FromResult(keys.Names().Select(IdIn).OfType<string>().ToHashSet());

    public Task<string> FingerprintAsync() => Task.FromResult($"{keys.Records}");

    public string[] AdviceAfter(long lastOrdering)
    {
        long last = partitions.Select((one, number) => Tail.OffsetOf(LastOf(KeyOf(one, JournalKeys.All)), number)).Max();
        return [$"its last offset is {last}: rebuild each projection that has stored a higher one"];
    }

    private static Func<ReadOnlySpan<byte>, bool> KeysOf(string[] partitions, string? actor)
    {
        var names = partitions.Select(Request.Utf8.GetBytes).ToList();
        byte[]? id = actor is null ? null : Request.Utf8.GetBytes(actor);
        return key =>
        {
            if (!SystemKeys.Contains(key)) return false;
            if (JournalKeys.Split(key, out var partition, out var owner) is not (> 0 and var kind)) return false;
            if (id is not null && kind is not (JournalKeys.Ids or JournalKeys.State) && !owner.SequenceEqual(id)) return false;
            foreach (byte[] name in names)
                if (partition.SequenceEqual(name)) return true;
            return false;
        };
    }

    private static string? IdIn(byte[] key) =>
        JournalKeys.Split(key, out _, out var name) is JournalKeys.Events or JournalKeys.Snapshots ? Request.Utf8.GetString(name) : null;

    private static byte[] KeyOf(string partition, byte kind) => JournalKeys.Of(Request.Utf8.GetBytes(partition), kind, [], new()).ToArray();

    /// <summary>The key with numbers behind it, as that of a node or of a snapshot's part.</summary>
    private static byte[] Below(byte[] key, long first, long second)
    {
        var bytes = new ByteBuffer();
        bytes.Append(key);
        bytes.AppendVarint(first);
        bytes.AppendVarint(second);
        return bytes.Span.ToArray();
    }

    private static InvalidDataException Missing(string what) => new($"the archived journal lacks {what}");

    private static IAsyncEnumerable<List<SourceRow>> InPages(IEnumerable<SourceRow> rows)
    {
        return Pages().ToAsyncEnumerable();

        IEnumerable<List<SourceRow>> Pages()
        {
            List<SourceRow> page = [];
            long bytes = 0;
            foreach (var row in rows)
            {
                page.Add(row);
                bytes += row.Bytes.Length;
                if (page.Count < PageRowsMax && bytes < PageBytes) continue;
                yield return page;
                page = [];
                bytes = 0;
            }

            if (page.Count > 0) yield return page;
        }
    }

    private bool HasState(byte state) =>
        partitions.Any(one => keys.Get(KeyOf(one, JournalKeys.State)) is [var first, ..] && first == state);

    /// <param name="owner">The id that chooses the partition.</param>
    private byte[] KeyOf(string owner, byte kind, string name) =>
        JournalKeys.Of(Request.Utf8.GetBytes(partitions[Store.NumberOf(owner)]), kind, Request.Utf8.GetBytes(name), new()).ToArray();

    private long LastOf(byte[] head) => keys.Get(head) is { } value ? BitConverter.ToInt64(value, 1) : 0;

    /// <summary>The entries of a series from a number on.</summary>
    private IEnumerable<Entry> Read(byte[] head, long first) => keys.Get(head) switch
    {
        null => [],
        [1, ..] value => Read(head, value, HeaderBytes, first),
        var other => throw new InvalidDataException($"a journal's series has the unknown version {other[0]}"),
    };

    private IEnumerable<Entry> Read(byte[] head, byte[] node, int at, long first)
    {
        for (SeriesEntry entry; at < node.Length; at = entry.End)
        {
            entry = SeriesEntry.At(node, at);
            if (entry.Number < first) continue;
            if (entry.Height == 0)
            {
                yield return new Entry(entry.Number, node.AsMemory(entry.ValueAt..entry.End));
                continue;
            }

            byte[] child = keys.Get(Below(head, entry.Number, 2 * entry.Height + 1)) ?? throw Missing("a node of a series");
            foreach (var below in Read(head, child, 0, first)) yield return below;
        }
    }

    /// <summary>Merges the partitions' lists of all events.</summary>
    private IEnumerable<SourceRow> InOrderAfter(long time)
    {
        var lists = new PriorityQueue<IEnumerator<Entry>, long>();
        foreach (string partition in partitions) Advance(Read(KeyOf(partition, JournalKeys.All), time + 1).GetEnumerator());
        while (lists.TryDequeue(out var list, out _))
        {
            var pointer = list.Current;
            long number = pointer.TakeNumber();
            if (EventsFrom(pointer.TakeText(), number).FirstOrDefault() is { } row && row.Number == number) yield return row;
            Advance(list);
        }

        void Advance(IEnumerator<Entry> list)
        {
            if (list.MoveNext()) lists.Enqueue(list, list.Current.Number);
        }
    }

    private SourceRow SnapshotOf(string id, Entry listed)
    {
        long token = listed.TakeNumber(), parts = listed.TakeNumber(), timestamp = listed.TakeNumber();
        using var payload = new MemoryStream();
        for (long part = 0; part < parts; part++)
            payload.Write(keys.Get(Below(KeyOf(id, JournalKeys.Part, id), token, part)) ?? throw Missing("a part of a snapshot"));
        return new SourceRow(id, listed.Number, timestamp, [], payload.ToArray());
    }
}
