using System.Threading.Channels;
using Akka;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Client;
using Akka.Streams.Dsl;

namespace Cluster.Journal.Tests;

/// <summary>An ActorSystem with the plugins. A text event "a#b#c" has the tags b and c, and "a+b" is read as two events.</summary>
internal sealed class Application(IEnumerable<string> endpoints, string hocon = "") : IAsyncDisposable
{
    public ActorSystem System { get; } = ActorSystem.Create("test", ConfigurationFactory.ParseString($$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.persistence.replicated { endpoints = ["{{string.Join("\", \"", endpoints)}}"], name = n{{Guid.NewGuid():N}} }
        akka.persistence.journal.replicated {
          event-adapters.text = "{{typeof(TextAdapter).AssemblyQualifiedName}}"
          event-adapter-bindings { "System.String" = text }
        }
        {{hocon}}
        """).WithFallback(ReplicatedPersistence.DefaultConfiguration()));

    public string Name => Store.Of(System).Settings.Name;

    public ReplicatedReadJournal Queries => System.ReadJournalFor<ReplicatedReadJournal>(ReplicatedReadJournal.Identifier);

    public static Task<Recorder.Handle> RecoverAsync(ActorSystem system, string id, Recovery? recovery = null, string plugin = "")
    {
        var recovered = new TaskCompletionSource<Recorder.Handle>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create<Recorder>(id, recovery ?? Recovery.Default, plugin, recovered));
        return recovered.Task.WaitAsync(Client.Patience);
    }

    public Task<Recorder.Handle> RecoverAsync(string id, Recovery? recovery = null, string plugin = "") =>
        RecoverAsync(System, id, recovery, plugin);

    public async Task PersistAsync(string id, params object[] events) => await (await RecoverAsync(id)).PersistAsync(events);

    public async Task<T[]> ListAsync<T>(Source<T, NotUsed> query) =>
        [.. await query.RunWith(Sink.Seq<T>(), System).WaitAsync(Client.Patience)];

    public Func<Task<T>> Follow<T>(Source<T, NotUsed> query)
    {
        ChannelReader<T> reader = query.RunWith(ChannelSink.AsReader<T>(16), System);
        return () => reader.ReadAsync().AsTask().WaitAsync(Client.Patience);
    }

    public Lease LeaseOf(string owner) => LeaseProvider.Get(System).GetLease("lease", ReplicatedPersistence.LeaseId, owner);

    public async ValueTask DisposeAsync() => await System.Terminate();

    internal sealed class TextAdapter : IEventAdapter
    {
        public string Manifest(object evt) => "text";

        public object ToJournal(object evt) =>
            evt is "unfit" ? throw new FormatException("unfit") : new Tagged(evt, ((string)evt).Split('#')[1..]);

        public IEventSequence FromJournal(object evt, string manifest) =>
            manifest == "text" ? EventSequence.Create(((string)evt).Split('+').Cast<object>()) : throw new FormatException(manifest);
    }
}
