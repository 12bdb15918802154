using Akka.Actor;
using Akka.Persistence.Journal;

namespace Akka.Persistence.Replicated;

/// <summary>Copies persistence ids from another plugin. It reads them as a recovery does, so that plugin needs no queries.</summary>
internal sealed class JournalCopy(ExtendedActorSystem system, string journalId, string? snapshotStoreId)
{
    private const int PageEvents = 1000;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly PersistenceExtension _plugins = Persistence.Instance.Apply(system);
    private readonly Store _store = Store.Of(system);

    /// <summary>Marks the copied events, so that a second run can tell them from an actor's.</summary>
    private const string Writer = "copy";

    public async Task<long> CopyAsync(string id, CancellationToken cancellation)
    {
        var (partition, codec) = (_store.PartitionOf(id), CodecOf(ReplicatedPersistence.JournalId));
        long stored = await partition.HighestAsync(id), copied = 0;
        var newest = await partition.ReadAsync(SeriesNames.Events(id), stored, stored).FirstOrDefaultAsync(cancellation);
        if (stored > 0 && (newest is null || StoredEvent.Read(newest[0]).Writer != Writer))
            throw new InvalidOperationException($"'{id}' is not copied: an actor has changed it in the replicated journal already.");

        long highest = long.MaxValue;
        for (long through = stored; through < highest; through += PageEvents)
        {
            (var events, highest) = await ReplayAsync(id, through + 1, through + PageEvents, cancellation);
            List<EventWrite> writes = [];
            foreach (var @event in events)
            {
                if (@event.SequenceNr <= stored)
                    throw new InvalidOperationException($"'{id}' has several events with the number {stored}. Does an adapter split them?");
                EventWrite.Of(id, [Adapt(@event)], codec).AddTo(writes);
                stored = @event.SequenceNr;
            }

            foreach (var write in writes) await partition.Appender.AppendAsync(write);
            copied += events.Count;
        }

        // The numbers of deleted events stay used.
        if (stored < highest)
            await partition.Appender.AppendAsync(EventWrite.Of(id, [new Persistent("", highest, id, writerGuid: Writer)], codec: null));
        if (snapshotStoreId is not null) await CopySnapshotAsync(id, cancellation);
        return copied;
    }

    private async Task CopySnapshotAsync(string id, CancellationToken cancellation)
    {
        object reply = await _plugins.SnapshotStoreFor(snapshotStoreId)
            .Ask(new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, long.MaxValue), Patience, cancellation);
        if (reply is LoadSnapshotFailed failed) throw new IOException($"The snapshot of '{id}' cannot be read.", failed.Cause);
        if (((LoadSnapshotResult)reply).Snapshot is not { } latest) return;
        var snapshots = new StoredSnapshots(_store, CodecOf(ReplicatedPersistence.SnapshotStoreId), id);
        await snapshots.SaveAsync(latest.Metadata, snapshots.Encode(latest.Snapshot));
    }

    private PayloadCodec CodecOf(string plugin) => new(system, system.Settings.Config.GetString(plugin + ".serializer", "json"));

    private Persistent Adapt(IPersistentRepresentation @event)
    {
        var adapter = _plugins.AdaptersFor(ReplicatedPersistence.JournalId).Get(@event.Payload.GetType());
        string manifest = adapter.Manifest(@event.Payload);
        return new Persistent(
            adapter.ToJournal(@event.Payload), @event.SequenceNr, manifest: manifest, writerGuid: Writer, timestamp: @event.Timestamp);
    }

    private async Task<Page> ReplayAsync(string id, long first, long last, CancellationToken cancellation)
    {
        var page = new TaskCompletionSource<Page>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = system.ActorOf(Props.Create<Collector>(page));
        try
        {
            _plugins.JournalFor(journalId).Tell(new ReplayMessages(first, last, long.MaxValue, id, collector));
            return await page.Task.WaitAsync(Patience, cancellation);
        }
        finally
        {
            system.Stop(collector);
        }
    }

    private sealed record Page(List<IPersistentRepresentation> Events, long Highest);

    private sealed class Collector : ReceiveActor
    {
        public Collector(TaskCompletionSource<Page> page)
        {
            List<IPersistentRepresentation> events = [];
            Receive<ReplayedMessage>(replayed => events.Add(replayed.Persistent));
            Receive<RecoverySuccess>(end => page.SetResult(new Page(events, end.HighestSequenceNr)));
            Receive<ReplayMessagesFailure>(failure => page.SetException(failure.Cause));
        }
    }
}
