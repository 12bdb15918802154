using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Replicated.Snapshots;

namespace Akka.Persistence.Replicated.Copy;

/// <summary>
/// Copies persistence ids from another plugin. Akka shows only what a recovery gets, not what is stored. So each event and snapshot is
/// recovered from its new bytes, and compared with the old one, before it is written.
/// </summary>
internal sealed class JournalCopy(ExtendedActorSystem system, string journalId, string? snapshotStoreId)
{
    private const int PageEvents = 1000, NamedMax = 20;
    private const string OnlyGivenIds = "akka.persistence.replicated-copy.only-given-ids";

    /// <summary>Marks the copied events with their source, so that a second run can tell them from an actor's.</summary>
    private const string Writer = "copy";

    private readonly string _writer = $"{Writer} {journalId.Replace("akka.persistence.journal.", "")}";
    private readonly OldPlugins _old = new(system, journalId);
    private readonly Store _journal = PluginSection.StoreOf(system, ReplicatedPersistence.JournalId);
    private readonly Store _snapshots = PluginSection.StoreOf(system, ReplicatedPersistence.SnapshotStoreId);
    private readonly EventAdapters _adapters = Persistence.Instance.Apply(system).AdaptersFor(ReplicatedPersistence.JournalId);
    private readonly PayloadCodec _codec = PluginSection.CodecOf(system, ReplicatedPersistence.JournalId, PluginSection.JournalFallback);
    private readonly PayloadCodec _snapshotCodec =
        PluginSection.CodecOf(system, ReplicatedPersistence.SnapshotStoreId, PluginSection.SnapshotFallback);

    private long _copied;

    public async Task<long> CopyAsync(HashSet<string> ids, CancellationToken cancellation)
    {
        ConcurrentDictionary<string, string> unproven = new();
        await _old.StartAsync(snapshotStoreId, cancellation).ConfigureAwait(false);
        if (!system.Settings.Config.GetBoolean(OnlyGivenIds)) await FindOmittedAsync(ids, unproven, cancellation).ConfigureAwait(false);
        var limits = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = cancellation };
        await Parallel.ForEachAsync(ids, limits, async (id, stop) =>
        {
            try
            {
                await CopyEventsAsync(id, stop);
                if (snapshotStoreId is not null) await CopySnapshotAsync(id, stop);
            }
            catch (Exception failure) when (failure is not (IOException or OperationCanceledException or TimeoutException))
            {
                unproven[id] = failure.GetBaseException().Message;
            }
        }).ConfigureAwait(false);
        if (unproven.IsEmpty) return _copied;

        var lines = unproven.Keys.Order(StringComparer.Ordinal).Take(NamedMax).Select(id => $"\n'{id}' is not copied: {unproven[id]}");
        var refusal = new InvalidOperationException($"Of the ids, {unproven.Count} might recover another state.{string.Concat(lines)}");
        foreach (var (id, reason) in unproven) refusal.Data[id] = reason;
        throw refusal;
    }

    /// <summary>Finds the ids that no query lists. They are added to a list that is otherwise complete, and else are unproven.</summary>
    private async Task FindOmittedAsync(HashSet<string> ids, ConcurrentDictionary<string, string> unproven, CancellationToken cancellation)
    {
        var (listed, unlisted) = await Task.Run(() => SqlPluginIds.Read(system.Settings.Config, journalId, snapshotStoreId), cancellation)
            .ConfigureAwait(false);
        if (ids.IsSupersetOf(listed)) ids.UnionWith(unlisted);
        await foreach (string id in ErasedAsync(ids, cancellation).ConfigureAwait(false))
            unproven[id] = "the old journal no longer has its events. Add it to the ids, or drop the journal and copy again.";
        foreach (string id in unlisted.Except(ids))
            unproven[id] = $"it has no events, so queries do not list it. Add it to the ids. To copy in chunks, set {OnlyGivenIds} = on.";
    }

    private static void Require(bool isMet, string otherwise)
    {
        if (!isMet) throw new InvalidOperationException(otherwise);
    }

    /// <summary>An id that was erased since an earlier copy is missing from the caller's list too.</summary>
    private async IAsyncEnumerable<string> ErasedAsync(HashSet<string> ids, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var partition in _journal.Partitions)
        {
            var copies = partition.ReadAsync(SeriesNames.Ids, 0, long.MaxValue).SelectMany(page => page);
            await foreach (string id in copies.Select(entry => Request.Utf8.GetString(entry.Rest.Span)).Where(id => !ids.Contains(id)))
            {
                long last = await partition.HighestAsync(id);
                if (await partition.ReadAsync(SeriesNames.Events(id), last, last).FirstOrDefaultAsync(cancellation) is [var newest]
                    && StoredEvent.Read(newest) is { IsGap: false } copy && copy.Writer == _writer
                    && (await _old.ReplayAsync(id, last, last, cancellation)).Events is []) yield return id;
            }
        }
    }

    private async Task CopyEventsAsync(string id, CancellationToken cancellation)
    {
        const string Changed = "an actor has changed it in the replicated journal already.";
        const string Outdated = "an earlier copy differs. Drop the journal, and copy again.";
        var (partition, series) = (_journal.PartitionOf(id), SeriesNames.Events(id));
        long stored = await partition.HighestAsync(id), highest = long.MaxValue, previous = 0, deleted = 0;
        var newest = await partition.ReadAsync(series, stored, stored).FirstOrDefaultAsync(cancellation);
        Require(newest is null || StoredEvent.Read(newest[0]).Writer.Split(' ')[0] == Writer, Changed);
        for (long first = 1, oldest = long.MaxValue; first <= highest; first += PageEvents)
        {
            long last = first + PageEvents - 1;
            (var events, highest) = await _old.ReplayAsync(id, first, last, cancellation);
            var copies = await partition.ReadAsync(series, first, Math.Min(last, stored)).SelectMany(page => page)
                .ToDictionaryAsync(entry => entry.Number, StoredEvent.Read, cancellationToken: cancellation);
            var tags = events.Exists(one => one.SequenceNr > stored) ? await _old.TagsAsync(id, first, last, cancellation) : null;
            List<EventWrite> writes = [];
            foreach (var @event in events)
            {
                Require(@event.SequenceNr > previous, "several events have one number. Unbind the adapter that splits them for the copy.");
                (previous, oldest) = (@event.SequenceNr, Math.Min(oldest, @event.SequenceNr));
                if (previous > stored) EventWrite.Of(id, [Adapt(@event, tags![previous])], _codec).AddTo(writes);
                else if (!copies.Remove(previous, out var copy)) throw new InvalidOperationException(Changed);
                else Require(!copy.IsGap && Recovers(copy.Payload, copy.Manifest, @event.Payload), Outdated);
            }

            deleted = copies.Where(copy => !copy.Value.IsGap).Select(copy => copy.Key).Append(deleted).Max();
            Require(deleted < oldest && stored <= highest, Outdated);
            foreach (var write in writes) await partition.Appender.AppendAsync(write);
            Interlocked.Add(ref _copied, writes.Sum(write => write.Count));
        }

        await partition.DeleteAsync(id, deleted);
        // The numbers of deleted events stay used.
        if (Math.Max(stored, previous) < highest)
            await partition.Appender.AppendAsync(EventWrite.Of(id, [new Persistent("", highest, id, writerGuid: _writer)], codec: null));
    }

    private async Task CopySnapshotAsync(string id, CancellationToken cancellation)
    {
        var latest = await _old.LoadAsync(snapshotStoreId!, id, cancellation);
        var snapshots = new StoredSnapshots(_snapshots.PartitionOf(id), id);
        var own = await snapshots.FindAsync(SnapshotSelectionCriteria.Latest).FirstOrDefaultAsync(cancellation);
        bool isNoNewer = own is null || own.Number < latest?.Metadata.SequenceNr
            || (own.Number == latest?.Metadata.SequenceNr && own.Timestamp <= latest.Metadata.Timestamp);
        Require(isNoNewer, "it has a snapshot that the old store lacks. If no actor has saved that, drop the journal and copy again.");
        if (latest is null) return;
        var bytes = _snapshotCodec.Encode(latest.Snapshot);
        Require(SameState.Holds(latest.Snapshot, _snapshotCodec.Read(new Entry(0, bytes))), "its serializer changes the snapshot.");
        await snapshots.SaveAsync(latest.Metadata, bytes);
    }

    private Persistent Adapt(IPersistentRepresentation @event, IEnumerable<string> tags)
    {
        var adapter = _adapters.Get(@event.Payload.GetType());
        // A manifest describes the stored form, which a read adapter may have replaced.
        string manifest = adapter.Manifest(@event.Payload) is { Length: > 0 } own ? own : _old.HasAdapters ? "" : @event.Manifest ?? "";
        object payload = adapter.ToJournal(@event.Payload);
        if (payload is Tagged tagged) (payload, tags) = (tagged.Payload, tags.Concat(tagged.Tags));
        if (!Recovers(new Entry(0, _codec.Encode(payload)), manifest, @event.Payload))
        {
            throw new InvalidOperationException($"a read adapter or its serializer would change the event {@event.SequenceNr}. "
                + "Unbind the adapters of both journals for the copy.");
        }

        return new Persistent(
            new Tagged(payload, tags), @event.SequenceNr, manifest: manifest, writerGuid: _writer, timestamp: @event.Timestamp);
    }

    private bool Recovers(Entry bytes, string manifest, object expected) => _codec.Read(bytes) is var payload
        && _adapters.Get(payload.GetType()).FromJournal(payload, manifest).Events.ToList() is [var only] && SameState.Holds(expected, only);
}
