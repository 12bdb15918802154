using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated;
using Akka.Streams.Dsl;
using Cluster.Scenarios.Harness;
using Cluster.TestKit;

namespace Cluster.Scenarios.Journal;

/// <summary>An application that writes texts to one journal, and describes all that it can read there.</summary>
internal sealed class Diary(TestCluster cluster, string journal) : IAsyncDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("diary", ConfigurationFactory.ParseString($$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.persistence.replicated.name = {{journal}}
        {{cluster.JournalConfig}}
        """).WithFallback(ReplicatedPersistence.DefaultConfiguration()));

    /// <param name="orders">Each is an array of events, the text of a snapshot, or the number through which events are deleted.</param>
    public async Task WriteAsync(string id, params object[] orders)
    {
        var writer = _system.ActorOf(Props.Create(() => new Writer(id)));
        foreach (object order in orders) await writer.Ask(order, Poll.Patience);
        await writer.GracefulStop(Poll.Patience);
    }

    /// <summary>An actor that has recovered and keeps running. The function gives it an order.</summary>
    public async Task<Func<object, Task>> StartAsync(string id)
    {
        var writer = _system.ActorOf(Props.Create(() => new Writer(id)));
        await writer.Ask(true, Poll.Patience);
        return order => writer.Ask(order, Poll.Patience);
    }

    /// <summary>The id, its highest number, and what it has recovered.</summary>
    public Task<string> RecoverAsync(string id) => _system.ActorOf(Props.Create(() => new Writer(id))).Ask<string>(true, Poll.Patience);

    /// <summary>What each id recovers, then all events and those with the tag even, with their offsets.</summary>
    public async Task<List<string>> DescribeAsync(params string[] ids)
    {
        var lines = new List<string>();
        foreach (string id in ids) lines.Add(await RecoverAsync(id));
        var queries = _system.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier);
        foreach (var query in new[] { queries.CurrentAllEvents(Offset.NoOffset()), queries.CurrentEventsByTag("even", Offset.NoOffset()) })
        {
            var events = await query.RunWith(Sink.Seq<EventEnvelope>(), _system).WaitAsync(Poll.Patience);
            lines.AddRange(events.Select(one => $"{((Sequence)one.Offset).Value} {one.PersistenceId} {one.SequenceNr} {one.Event}"));
        }

        return lines;
    }

    public async ValueTask DisposeAsync() => await _system.Terminate();

    private sealed class Writer : ReceivePersistentActor
    {
        private readonly List<string> _recovered = [];
        private IActorRef _asker = ActorRefs.Nobody;

        public Writer(string id)
        {
            PersistenceId = id;
            Recover<string>(_recovered.Add);
            Recover<SnapshotOffer>(offer => _recovered.Add($"{offer.Metadata.SequenceNr}:{offer.Snapshot.GetHashCode()}"));
            Command<bool>(_ => Sender.Tell($"{id} {LastSequenceNr} {string.Join(',', _recovered)}"));
            Command<string[]>(texts =>
            {
                _asker = Sender;
                PersistAll(texts.Select(object (text, i) => i % 2 == 0 ? new Tagged(text, ["even"]) : text), _ => { });
                DeferAsync(true, done => Sender.Tell(done));
            });
            Command<string>(state => Begin(() => SaveSnapshot(state)));
            Command<long>(last => Begin(() => DeleteMessages(last)));
            CommandAny(result => _asker.Tell(result is SaveSnapshotSuccess or DeleteMessagesSuccess
                ? result
                : new Status.Failure(new InvalidOperationException($"{result}"))));
        }

        public override string PersistenceId { get; }

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(new Status.Failure(cause));

        private void Begin(Action work)
        {
            _asker = Sender;
            work();
        }
    }
}
