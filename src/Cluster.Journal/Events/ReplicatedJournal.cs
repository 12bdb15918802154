using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence.Journal;
using ClusterConnections;

namespace Akka.Persistence.Replicated;

/// <summary>The journal plugin. Only what cannot be encoded is rejected. Anything else is a failure, which stops the actor.</summary>
internal sealed class ReplicatedJournal : AsyncWriteJournal
{
    // Akka names a plugin's actor after its section.
    private readonly Store _store = PluginSection.StoreOf(Context.System, Context.Self.Path.Name);
    private readonly PayloadCodec _codec = PluginSection.CodecOf(Context.System, Context.Self.Path.Name, PluginSection.JournalFallback);
    private readonly TurnsById _turns = new();

    /// <summary>A recovery waits until a deletion has hidden its events. A write does not.</summary>
    private readonly TurnsById _deletions = new();

    /// <summary>The numbers of recovered snapshots that are ahead of their events. Akka counts on from there, so one write skips.</summary>
    private readonly ConcurrentDictionary<string, long> _ahead = new();

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        _store.CheckHealthAsync();

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _deletions.RunAsync(persistenceId, async () =>
        {
            long highest = await HighestAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            if (fromSequenceNr > highest) _ahead[persistenceId] = fromSequenceNr;
            return highest;
        }, cancellationToken);

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var (partition, series) = (_store.PartitionOf(persistenceId), SeriesNames.Events(persistenceId));
        long read = 0;
        await foreach (var page in partition.ReadAsync(series, fromSequenceNr, toSequenceNr).ConfigureAwait(false))
        {
            if (page[0].Number > read + 1) await CheckHoleAsync().ConfigureAwait(false);
            read = page[^1].Number;
            foreach (var entry in page)
            {
                if (StoredEvent.Read(entry) is not { IsGap: false } stored) continue;
                if (max-- <= 0) return;
                recoveryCallback(stored.Represent(persistenceId, entry.Number, _codec));
            }
        }

        if (read < toSequenceNr) await CheckHoleAsync().ConfigureAwait(false);

        // Numbers may be unused. But deletions go from the oldest on, so one that has made the hole has also taken the event before it.
        async Task CheckHoleAsync()
        {
            if (read > 0 && !await partition.ReadAsync(series, read, read).AnyAsync().ConfigureAwait(false))
                throw new IOException($"Another actor has deleted events of '{persistenceId}' during this recovery.");
        }
    }

    protected override Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        List<EventWrite> writes = [];
        List<Exception?> rejections = [];
        foreach (var atomic in messages)
        {
            var events = (IImmutableList<IPersistentRepresentation>)atomic.Payload;
            try
            {
                EventWrite.Of(atomic.PersistenceId, events, _codec).AddTo(writes);
                rejections.Add(null);
            }
            catch (Exception rejection)
            {
                // C41: the actor goes on with the next number, which must not carry it past another writer's event.
                EventWrite.Of(atomic.PersistenceId, events.Count > 1 ? [events[0], events[^1]] : events, codec: null).AddTo(writes);
                rejections.Add(rejection);
            }
        }

        foreach (var write in writes) write.MustFollow = !_ahead.TryRemove(KeyValuePair.Create(write.Id, write.First - 1));
        return writes.Count == 0 ? AppendAsync() : _turns.RunAsync(writes[0].Id, AppendAsync, cancellationToken);

        async Task<IImmutableList<Exception?>?> AppendAsync()
        {
            foreach (var write in writes) await _store.PartitionOf(write.Id).Appender.AppendAsync(write).ConfigureAwait(false);
            return rejections.TrueForAll(static rejection => rejection is null) ? null : ImmutableList.CreateRange(rejections);
        }
    }

    protected override async Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        // With a fixed end, neither a later step nor a repeated one deletes what the actor persists meanwhile.
        var highest = HighestAsync(persistenceId, cancellationToken);
        await _deletions.RunAsync(persistenceId, HideAsync, cancellationToken).Unwrap().ConfigureAwait(false);

        // Returns the rest of the deletion.
        async Task<Task> HideAsync()
        {
            long last = Math.Min(toSequenceNr, await highest.ConfigureAwait(false));
            if (last <= 0) return Task.CompletedTask;
            var partition = _store.PartitionOf(persistenceId);
            try
            {
                var request = Request.Of("JOURNAL.TRIM", partition.Key, persistenceId).Add(last);
                var through = await partition.CallAsync(request).ConfigureAwait(false);
                if (through.Number < last) return partition.DeleteAsync(persistenceId, last);
            }
            catch (RefusedException refusal) when (refusal.Code == RedisCode.NoPerm)
            {
                await partition.DeleteAsync(persistenceId, last).ConfigureAwait(false);
            }

            return Task.CompletedTask;
        }
    }

    private Task<long> HighestAsync(string id, CancellationToken cancellation) =>
        _turns.RunAsync(id, () => _store.PartitionOf(id).HighestAsync(id), cancellation);
}
