using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Queries;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Akka.Persistence.Replicated;

/// <summary>
/// The queries of the replicated journal. Every offset is a <see cref="Sequence"/>. A query that starts at a stored offset gets exactly
/// the events after it. A stream fails if a shard that it needs stays unavailable for the timeout.
/// </summary>
public sealed class ReplicatedReadJournal :
    IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
    IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The plugin id for <see cref="PersistenceQuery.ReadJournalFor{TJournal}(string)"/>.</summary>
    public const string Identifier = "akka.persistence.query.journal.replicated";

    private readonly Store _store;
    private readonly PayloadCodec _codec;
    private readonly EventAdapters _adapters;
    private readonly bool _readsLocally;

    /// <summary>Null if the queries take any history.</summary>
    private readonly string? _history;

    internal ReplicatedReadJournal(ExtendedActorSystem system, Config config)
    {
        string path = config.GetString("write-plugin") is { Length: > 0 } given ? given : ReplicatedPersistence.JournalId;
        var journal = system.Settings.Config.GetConfig(path);
        if (journal is null || !PluginSection.HasClass<ReplicatedJournal>(journal))
            throw new ConfigurationException($"write-plugin: {path} is no replicated journal, so these queries cannot read its events");
        PluginSection.WarnOfUnknown(system, "akka.persistence.query.journal.*", config, ["write-plugin", "local-reads"]);
        _readsLocally = config.GetBoolean("local-reads");
        (_store, _codec) = (PluginSection.StoreOf(system, path, config.WithFallback(journal)), new PayloadCodec(system));
        _adapters = Persistence.Instance.Apply(system).AdaptersFor(path);
    }

    private ReplicatedReadJournal(ReplicatedReadJournal all, string history) =>
        (_store, _codec, _adapters, _readsLocally, _history) = (all._store, all._codec, all._adapters, all._readsLocally, history);

    /// <summary>
    /// Where a projection goes on after `cluster journal migrate`, if it had reached that offset of Akka.Persistence.Sql.
    /// An offset of the replicated journal stays as it is, so every stored one may pass here.
    /// </summary>
    public static Sequence FromSqlOffset(long offset) => new(offset is > 0 and <= Tail.OrderingMax ? Tail.OffsetAfter(offset) : offset);

    /// <summary>
    /// A name that changes when the cluster is restored or recovered unsafely. A projection stores it before its first offset, and passes
    /// it to <see cref="InHistory"/>.
    /// </summary>
    /// <exception cref="IOException">No node has answered, or its release does not know the question.</exception>
    public async Task<string> GetHistoryAsync()
    {
        var reply = await _store.Partitions[0].CallAsync(Request.Of("CLUSTER", "HISTORY")).ConfigureAwait(false);
        return Request.Utf8.GetString(reply.Bytes!);
    }

    /// <summary>
    /// The same queries, which fail with an <see cref="ArgumentException"/> in any other history, and give out none of its events.
    /// </summary>
    /// <param name="history">From <see cref="GetHistoryAsync"/>.</param>
    public ReplicatedReadJournal InHistory(string history) => new(this, history ?? throw new ArgumentNullException(nameof(history)));

    /// <summary>Each id that has ever had an event, once, and then the new ones.</summary>
    public Source<string, NotUsed> PersistenceIds() => Ids(isLive: true);

    /// <summary>Each id that has ever had an event, once.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => Ids(isLive: false);

    /// <summary>The events of one id within both bounds. It waits for those that are not stored yet.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, fromSequenceNr, toSequenceNr, isLive: true);

    /// <summary>The stored events of one id within both bounds.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, fromSequenceNr, toSequenceNr, isLive: false);

    /// <summary>The events with a tag after an offset, and then the new ones.</summary>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset = null) =>
        Indexed(SeriesNames.Tag(tag), offset, isLive: true);

    /// <summary>The events with a tag after an offset, with all that were acknowledged before the stream began.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset = null) =>
        Indexed(SeriesNames.Tag(tag), offset, isLive: false);

    /// <summary>The events after an offset, and then the new ones.</summary>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset = null) => Indexed(SeriesNames.All, offset, isLive: true);

    /// <summary>The events after an offset, with all that were acknowledged before the stream began.</summary>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset = null) => Indexed(SeriesNames.All, offset, isLive: false);

    /// <summary>The buffer lets a stream complete without further demand.</summary>
    private Source<T, NotUsed> Stream<T>(Func<IAsyncEnumerable<List<Entry>>> pages, Func<Entry, IEnumerable<T>> decode) =>
        Source.From(_history is null ? pages : () => WithinHistoryAsync(pages()))
            .SelectMany(page => page).SelectMany(decode).Buffer(1, OverflowStrategy.Backpressure);

    /// <summary>A query outlives its connections. So each page is checked after it was read, and so is the end.</summary>
    private async IAsyncEnumerable<List<Entry>> WithinHistoryAsync(
        IAsyncEnumerable<List<Entry>> pages, [EnumeratorCancellation] CancellationToken stop = default)
    {
        await CheckHistoryAsync().ConfigureAwait(false);
        await foreach (var page in pages.WithCancellation(stop).ConfigureAwait(false))
        {
            await CheckHistoryAsync().ConfigureAwait(false);
            yield return page;
        }

        await CheckHistoryAsync().ConfigureAwait(false);
    }

    private async Task CheckHistoryAsync()
    {
        if (await GetHistoryAsync().ConfigureAwait(false) == _history) return;
        throw new ArgumentException($"The history {_history} is of another cluster, or from before a restore or an unsafe recovery. "
            + "Rebuild the projection from NoOffset, and store the new history.");
    }

    private Source<string, NotUsed> Ids(bool isLive) =>
        Stream<string>(() => TailOf(SeriesNames.Ids).ReadAsync(0, isLive), entry => [Request.Utf8.GetString(entry.Rest.Span)]);

    private Tail TailOf(string series) => new(_store, series, _readsLocally);

    private Source<EventEnvelope, NotUsed> Indexed(string series, Offset? offset, bool isLive)
    {
        long after = offset switch
        {
            null or NoOffset => 0,
            Sequence sequence => Math.Max(0, sequence.Value),
            _ => throw new ArgumentException($"The offset must be a Sequence or NoOffset, not a {offset.GetType().Name}.", nameof(offset)),
        };
        return Stream(() => TailOf(series).ReadAsync(after, isLive), one => Unpack(one.TakeNumber(), one.TakeText(), one));
    }

    private Source<EventEnvelope, NotUsed> ById(string id, long first, long last, bool isLive) =>
        Stream(() => ReadByIdAsync(id, Math.Max(first, 1), last, isLive), entry => Unpack(entry.Number, id, entry));

    private async IAsyncEnumerable<List<Entry>> ReadByIdAsync(
        string id, long first, long last, bool isLive, [EnumeratorCancellation] CancellationToken stop = default)
    {
        using var life = new Lifetime(_store.Life, stop);
        var (partition, series) = (_store.PartitionOf(id), SeriesNames.Events(id));
        var watch = new SeriesWatch(_store, series, [partition], life.Token);
        for (var next = partition.HighestAsync(id); ; next = watch.WaitAsync(first - 1))
        {
            long highest = await next.ConfigureAwait(false);
            var pages = partition.ReadAsync(series, first, Math.Min(last, highest), _readsLocally);
            await foreach (var page in pages.ConfigureAwait(false)) yield return page;
            first = Math.Max(first, highest + 1);
            if (!isLive || first > last) yield break;
        }
    }

    /// <summary>If an adapter makes several events of one, only the last has its offset. Resuming at another repeats them all.</summary>
    private EventEnvelope[] Unpack(long number, string id, Entry entry)
    {
        if (StoredEvent.Read(entry) is not { IsGap: false } stored) return [];
        object payload = _codec.Read(stored.Payload);
        object[] events = [.. _adapters.Get(payload.GetType()).FromJournal(payload, stored.Manifest).Events];
        long offset = Tail.OffsetOf(stored.Time, Store.NumberOf(id));
        return [.. events.Select((one, i) =>
            new EventEnvelope(new Sequence(i == events.Length - 1 ? offset : offset - 1), id, number, one, stored.Timestamp, stored.Tags))];
    }
}
