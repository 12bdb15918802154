using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Cluster.Actors.Tests.Persistence;
using Cluster.Persistence.Log;
using Cluster.Persistence.Tests.Support;
using Xunit;
using TestKit = Akka.TestKit.Xunit2.TestKit;

namespace Cluster.Persistence.Tests;

public sealed class JournalReplayTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly PluginFolder _folder = new();
    private readonly TestKit _kit;
    private readonly IActorRef _actor;
    private readonly PluginLog _log;

    public JournalReplayTests()
    {
        _kit = new TestKit(_folder.SettingsWith($$"""
            event-adapters.typed = "{{typeof(AmountAdapter).AssemblyQualifiedName}}"
            event-adapter-bindings { "System.Text.Json.JsonElement, System.Text.Json" = typed }
            """));
        var config = _kit.Sys.Settings.Config.GetConfig("cluster.persistence.journal");
        _actor = Akka.Persistence.Persistence.Instance.Apply(_kit.Sys).JournalFor(null);
        _log = PluginLogs.Of(_kit.Sys).For(PluginSettings.Read(config), -2);
    }

    public void Dispose()
    {
        _kit.Shutdown(Patience, verifySystemShutdown: true);
        _folder.Dispose();
    }

    [Fact]
    public async Task The_tags_of_an_event_are_stored_beside_it()
    {
        Write("p", [new Tagged("text", ["red", "é"])]);
        var entry = Assert.Single(await _log.Query(log => log.Find("p", 1, 1, 1)));
        Assert.Equal(["red", "é"], (await _log.Read(log => log.Read(entry)!.Tags)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_event_that_was_stored_inside_its_wrapper_is_unwrapped()
    {
        object[] events = [new Ordered("tea", 1, _kit.TestActor), 5, "text"];
        foreach (var (index, payload) in events.Index())
        {
            var (serializer, manifest, bytes) = new PayloadCodec((ExtendedActorSystem)_kit.Sys, "json").Write(new Tagged(payload, ["red"]));
            await _log.Write([new EntryBatch("p", [new EntryContent(index + 1, 0, serializer, "w", "", manifest, bytes)])]);
        }

        Replay("p", _kit.TestActor);
        Assert.All(events, payload => Assert.Equal(payload, _kit.ExpectMsg<ReplayedMessage>(Patience).Persistent.Payload));
    }

    [Fact]
    public async Task A_tagged_event_in_plain_JSON_gets_its_type_from_an_adapter_or_fails_the_recovery()
    {
        foreach (var (index, payload) in new object[] { new { Amount = 5 }, new { Other = 6 } }.Index())
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(new Tagged(payload, ["red"]));
            string manifest = $"{typeof(Tagged).FullName}, Akka.Persistence";
            await _log.Write([new EntryBatch($"p{index}", [new EntryContent(1, 0, 1, "w", "", manifest, json)])]);
        }

        Replay("p1", _kit.TestActor);
        Assert.Contains("read adapter", _kit.ExpectMsg<ReplayMessagesFailure>(Patience).Cause.Message);
        Replay("p0", _kit.TestActor);
        Assert.Equal(5, _kit.ExpectMsg<ReplayedMessage>(Patience).Persistent.Payload);
    }

    [Fact]
    public void Long_replays_on_all_workers_give_way_and_an_empty_one_needs_no_worker()
    {
        const int Replays = 4, Events = 8;
        for (int i = 0; i < Replays; i++) Write($"p{i}", Enumerable.Repeat(new Gated { Pad = new string('x', 70_000) }, Events));
        var sink = _kit.CreateTestProbe();
        try
        {
            for (int i = 0; i < Replays; i++) Replay($"p{i}", sink);
            for (int i = 0; i < Replays; i++) Assert.True(Gated.Entered.Wait(Patience));
            Replay("empty", _kit.TestActor);
            _kit.ExpectMsg<RecoverySuccess>(Patience);
            var queued = _log.Read(_ => true);
            Gated.MayLeave.Release();
            Assert.True(((IAsyncResult)queued).AsyncWaitHandle.WaitOne(Patience));
        }
        finally
        {
            Gated.MayLeave.Release(Replays * Events);
        }

        Assert.Equal(Replays * Events, sink.ReceiveN(Replays * (Events + 1), Patience).OfType<ReplayedMessage>().Count());
    }

    private void Replay(string id, IActorRef to) => _actor.Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, id, to), to);

    private void Write(string id, IEnumerable<object> payloads)
    {
        var events = payloads.Select(IPersistentRepresentation (payload, i) => new Persistent(payload, i + 1, id, writerGuid: "w"));
        var probe = _kit.CreateTestProbe();
        _actor.Tell(new WriteMessages([new AtomicWrite(events.ToImmutableList())], probe, 1), probe);
        probe.ExpectMsg<WriteMessagesSuccessful>(Patience);
    }

    /// <summary>Holds the worker that reads it.</summary>
    private sealed class Gated
    {
        public static readonly SemaphoreSlim Entered = new(0), MayLeave = new(0);

        public string Pad { get; set; } = "";

        [OnDeserialized]
        internal void Hold(StreamingContext context)
        {
            Entered.Release();
            Assert.True(MayLeave.Wait(Patience));
        }
    }

    private sealed class AmountAdapter : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(((JsonElement)evt).TryGetProperty("Amount", out var amount) ? amount.GetInt32() : evt);
    }
}
