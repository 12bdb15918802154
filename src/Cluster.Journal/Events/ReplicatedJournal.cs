using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;

namespace Akka.Persistence.Replicated;

/// <summary>The journal plugin. Only what cannot be encoded is rejected. Anything else is a failure, which stops the actor.</summary>
internal sealed class ReplicatedJournal(Config config) : AsyncWriteJournal
{
    private readonly Store _store = Store.Of(Context.System);
    private readonly PayloadCodec _codec = new((ExtendedActorSystem)Context.System, config.GetString("serializer"));
    private readonly TurnsById _turns = new();

    /// <summary>A deletion takes several commands. A recovery waits for all of them, and a write for none.</summary>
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
        var pages = _store.PartitionOf(persistenceId).ReadAsync(SeriesNames.Events(persistenceId), fromSequenceNr, toSequenceNr);
        await foreach (var page in pages.ConfigureAwait(false))
        {
            foreach (var entry in page)
            {
                if (StoredEvent.Read(entry) is not { IsGap: false } stored) continue;
                if (max-- <= 0) return;
                recoveryCallback(stored.Represent(persistenceId, entry.Number, _codec));
            }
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

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        // With a fixed end, neither a later step nor a repeated one deletes what the actor persists meanwhile.
        var highest = HighestAsync(persistenceId, cancellationToken);
        return _deletions.RunAsync(persistenceId, async () =>
        {
            long last = Math.Min(toSequenceNr, await highest.ConfigureAwait(false));
            var partition = _store.PartitionOf(persistenceId);
            var request = Request.Of("JOURNAL.DELETE", partition.Key, persistenceId).Add(last);
            for (long through = 0; through < last;) through = (await partition.CallAsync(request).ConfigureAwait(false)).Number;
            return last;
        }, cancellationToken);
    }

    private Task<long> HighestAsync(string id, CancellationToken cancellation) =>
        _turns.RunAsync(id, () => _store.PartitionOf(id).HighestAsync(id), cancellation);
}
