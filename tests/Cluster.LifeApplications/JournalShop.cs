using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Cluster.LifeApplications;

/// <summary>
/// A persistent actor for each lane, and a projection of their events. The projection appends each order with its offset to a file in
/// the working folder, and resumes at the last of those.
/// </summary>
internal sealed class JournalShop(ActorSystem system) : IShop
{
    private const string Tag = "orders", ProjectionFile = "projection.txt";

    /// <summary>Longer than a recovery and a write that both reach the plugin's timeout.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<int, IActorRef> _carts = [];

    private ReplicatedReadJournal Queries => system.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier);

    public Task OpenAsync()
    {
        var restarts = RestartSettings.Create(TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(1), randomFactor: 0);
        _ = RestartSource.WithBackoff(() => Queries.EventsByTag(Tag, StoredOffset()).Select(Project), restarts)
            .RunWith(Sink.Ignore<string>(), system);
        return Task.CompletedTask;
    }

    /// <summary>An actor whose recovery or write fails stops, so the next call makes a new one.</summary>
    public async Task OrderAsync(int lane, string order)
    {
        if (!_carts.TryRemove(lane, out var cart)) cart = system.ActorOf(Props.Create(() => new Cart($"cart-{lane}")));
        var stored = cart.Ask<string>(order, Patience);
        using var watch = new CancellationTokenSource();
        if (await Task.WhenAny(stored, cart.WatchAsync(watch.Token)) != stored) throw new IOException("the actor has stopped");
        await watch.CancelAsync();
        await stored;
        _carts[lane] = cart;
    }

    public Outcome OutcomeOf(Exception failure) => failure is IOException ? Outcome.Unknown : Outcome.Wrong;

    public async Task<IEnumerable<string>> AnswerAsync(string request) => request == "projection"
        ? Projected().Select(line => line[1])
        : await Queries.CurrentPersistenceIds()
            .ConcatMany(id => Queries.CurrentEventsByPersistenceId(id, 0, long.MaxValue))
            .Select(envelope => (string)envelope.Event)
            .RunWith(Sink.Seq<string>(), system);

    private static string[][] Projected() =>
        File.Exists(ProjectionFile) ? [.. File.ReadLines(ProjectionFile).Select(line => line.Split(' '))] : [];

    private static Offset StoredOffset() =>
        Projected() is [.., var last] ? Offset.Sequence(long.Parse(last[0], CultureInfo.InvariantCulture)) : Offset.NoOffset();

    /// <summary>One write stores the result and the offset.</summary>
    private static string Project(EventEnvelope envelope)
    {
        string line = $"{((Sequence)envelope.Offset).Value} {envelope.Event}\n";
        File.AppendAllText(ProjectionFile, line);
        return line;
    }

    internal sealed class Cart : ReceivePersistentActor
    {
        public Cart(string id)
        {
            PersistenceId = id;
            Recover<string>(_ => { });
            Command<string>(order => Persist(new Tagged(order, [Tag]), _ => Sender.Tell(order)));
        }

        public override string PersistenceId { get; }
    }
}
