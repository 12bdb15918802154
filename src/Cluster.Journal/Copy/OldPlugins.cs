using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Akka.Persistence.Replicated.Copy;

/// <summary>Reads the plugins that a copy comes from, as a recovery does. Only tags need their queries.</summary>
internal sealed class OldPlugins(ExtendedActorSystem system, string journalId)
{
    private const string QuerySections = "akka.persistence.query.journal";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly PersistenceExtension _plugins = Persistence.Instance.Apply(system);
    private ICurrentEventsByPersistenceIdQuery? _queries;

    public bool HasAdapters { get; } =
        system.Settings.Config.GetConfig($"{journalId}.event-adapter-bindings") is { IsEmpty: false } bound && bound.AsEnumerable().Any();

    /// <summary>Lets the plugins create their tables, and finds the read journal: by its write-plugin, or else by its name.</summary>
    public async Task StartAsync(string? snapshotStoreId, CancellationToken cancellation)
    {
        string nobody = $"{Guid.NewGuid():N}";
        await ReplayAsync(nobody, 1, 1, cancellation).ConfigureAwait(false);
        if (snapshotStoreId is not null) await LoadAsync(snapshotStoreId, nobody, cancellation).ConfigureAwait(false);
        var sections = system.Settings.Config.GetConfig(QuerySections);
        string[] names = [.. sections.AsEnumerable().Where(section => section.Value.IsObject()).Select(section => section.Key)];
        string? name = Array.Find(names, one => sections.GetString($"{one}.write-plugin") == journalId)
            ?? Array.Find(names, one => one == journalId.Split('.')[^1]);
        if (name is null) return;
        _queries = system.ReadJournalFor<IReadJournal>($"{QuerySections}.{name}") as ICurrentEventsByPersistenceIdQuery;
    }

    public async Task<ILookup<long, string>> TagsAsync(string id, long first, long last, CancellationToken cancellation)
    {
        var envelopes = await (_queries?.CurrentEventsByPersistenceId(id, first, last) ?? Source.Empty<EventEnvelope>())
            .RunWith(Sink.Seq<EventEnvelope>(), system).WaitAsync(Patience, cancellation).ConfigureAwait(false);
        return envelopes.SelectMany(one => one.Tags, (one, tag) => (one.SequenceNr, tag)).ToLookup(one => one.SequenceNr, one => one.tag);
    }

    public async Task<SelectedSnapshot?> LoadAsync(string snapshotStoreId, string id, CancellationToken cancellation)
    {
        object reply = await _plugins.SnapshotStoreFor(snapshotStoreId)
            .Ask(new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, long.MaxValue), Patience, cancellation).ConfigureAwait(false);
        return reply is LoadSnapshotFailed failed
            ? throw new IOException($"The snapshot of '{id}' cannot be read.", failed.Cause)
            : ((LoadSnapshotResult)reply).Snapshot;
    }

    public async Task<Page> ReplayAsync(string id, long first, long last, CancellationToken cancellation)
    {
        var page = new TaskCompletionSource<Page>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = system.ActorOf(Props.Create<Collector>(page));
        try
        {
            _plugins.JournalFor(journalId).Tell(new ReplayMessages(first, last, long.MaxValue, id, collector));
            return await page.Task.WaitAsync(Patience, cancellation).ConfigureAwait(false);
        }
        finally
        {
            system.Stop(collector);
        }
    }

    public sealed record Page(List<IPersistentRepresentation> Events, long Highest);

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
