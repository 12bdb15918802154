using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Persistence.Sql.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Cluster.Twins.Journal;

/// <summary>An application on one kind of plugins. Each account runs on one of its instances at a time.</summary>
internal sealed class Bank(Instances instances, string plugin)
{
    public const string Replicated = "replicated";
    public const string Reference = "sql";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly Dictionary<string, IActorRef> _running = [];

    public static string Show(IEnumerable<EventEnvelope> events) => string.Join(", ", events.Select(
        next => $"{next.PersistenceId} {next.SequenceNr} {next.Event} #{string.Join('#', next.Tags.Order())}"));

    public async Task<string> RecoverAsync(int instance, string id, Recovery recovery)
    {
        await StopAsync(id);
        _running[id] = instances.Systems[instance].ActorOf(Props.Create(() => new Account(id, plugin, recovery)));
        return await _running[id].Ask<string>(new Order.Report(), Patience);
    }

    public async Task StopAsync(string id)
    {
        if (_running.Remove(id, out var actor)) await actor.GracefulStop(Patience);
    }

    public async Task<string> AskAsync(int instance, string id, Order order)
    {
        if (!_running.ContainsKey(id)) await RecoverAsync(instance, id, Recovery.Default);
        return await _running[id].Ask<string>(order, Patience);
    }

    public async Task<IReadOnlyList<T>> QueryAsync<TQuery, T>(int instance, Func<TQuery, Source<T, NotUsed>> query)
    {
        var system = instances.Systems[instance];
        IReadJournal journal = plugin == Reference
            ? system.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier)
            : system.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier);
        return await query((TQuery)journal).RunWith(Sink.Seq<T>(), system.Materializer()).WaitAsync(Patience);
    }

    /// <param name="tag">Null for all events.</param>
    public Task<IReadOnlyList<EventEnvelope>> EventsAsync(int instance, string? tag, Offset after, int count = int.MaxValue) => tag is null
        ? QueryAsync(instance, (ICurrentAllEventsQuery query) => query.CurrentAllEvents(after).Take(count))
        : QueryAsync(instance, (ICurrentEventsByTagQuery query) => query.CurrentEventsByTag(tag, after).Take(count));

    public Task<IReadOnlyList<EventEnvelope>> EventsOfAsync(int instance, string id, long from, long to) =>
        QueryAsync(instance, (ICurrentEventsByPersistenceIdQuery query) => query.CurrentEventsByPersistenceId(id, from, to));
}
