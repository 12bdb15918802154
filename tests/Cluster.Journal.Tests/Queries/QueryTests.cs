using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Client;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Cluster.Journal.Tests.Queries;

[Collection(nameof(SharedNode))]
public class QueryTests(SharedNode shared)
{
    [Theory]
    [InlineData("1")]
    [InlineData("5")]
    public async Task A_live_query_under_concurrent_writers_equals_a_later_one_from_any_offset(string shards)
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = shards);
        await using var app = new Application([node.Endpoint]);
        var live = app.ListAsync(app.Queries.EventsByTag("t").Take(40 * 100));
        await Task.WhenAll(Enumerable.Range(0, 40).Select(async id =>
        {
            var actor = await app.RecoverAsync($"id-{id}");
            for (int i = 0; i < 20; i++) await actor.PersistAsync(["other#u", .. Enumerable.Repeat("x#t#u", 5)]);
        }));
        var seen = (await live).Select(Describe).ToArray();
        Assert.Equal(seen.Select(one => one.Offset).Distinct().Order(), seen.Select(one => one.Offset));
        Assert.All(seen.GroupBy(one => one.Id, one => one.Number), numbers => Assert.Equal(numbers.Distinct().Order(), numbers));
        foreach (int last in new[] { 0, 3456, 3998, 3999 })
        {
            var rest = await app.ListAsync(app.Queries.CurrentEventsByTag("t", Offset.Sequence(seen[last].Offset)));
            Assert.Equal(seen[(last + 1)..], rest.Select(Describe));
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Through_a_reader_with_local_reads_no_recovery_or_query_misses_an_event()
    {
        await using var voter = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "2");
        await using var reader = await ClusterNode.StartAsync(options =>
        {
            (options.NodeName, options.Settings["cluster.role"], options.Settings["cluster.resp.readonly"]) = ("far", "reader", "on");
            options.SeedNodes.Add(voter.SeedAddress);
        });
        await reader.WaitUntilReplicatedAsync().WaitAsync(Client.Patience);
        await using var app = new Application([reader.Endpoint], "akka.persistence.query.journal.replicated.local-reads = on");
        var live = app.ListAsync(app.Queries.EventsByTag("t").Take(30));
        for (int events = 1; events <= 30; events++)
        {
            await app.PersistAsync("id", "x#t");
            Assert.Equal(events, (await app.ListAsync(app.Queries.CurrentEventsByPersistenceId("id", 0, long.MaxValue))).Length);
        }

        Assert.Equal(Enumerable.Range(1, 30), (await live).Select(one => (int)one.SequenceNr));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(1, "forward")]
    [InlineData(3, "redirect")]
    public async Task Writers_a_live_query_and_its_offsets_go_on_while_the_shards_change(int count, string routing)
    {
        await using var nodes = await ClusterNodes.StartAsync(count, options =>
            (options.Settings["cluster.shards"], options.Settings["cluster.routing"]) = ("1", routing));
        await using var app = new Application(nodes.Select(node => node.Endpoint));
        var live = app.ListAsync(app.Queries.EventsByTag("t").TakeWhile(one => one.Event is not "end#t"));
        var moves = Task.Run(async () =>
        {
            foreach (string goal in (string[])["2", "5", "3"]) await nodes[0].ReshardAsync(goal);
        });
        int[] counts = await Task.WhenAll(Enumerable.Range(0, 8).Select(async id =>
        {
            var (actor, events) = (await app.RecoverAsync($"id-{id}"), 0);
            for (; !moves.IsCompleted; events++) Assert.True(await actor.PersistAsync("x#t"));
            return events;
        }));
        await moves;
        await app.PersistAsync("last", "end#t");
        var seen = (await live).Select(Describe).ToArray();
        Assert.Equal(counts.Sum(), seen.Length);
        Assert.Equal(seen.Select(one => one.Offset).Distinct().Order(), seen.Select(one => one.Offset));
        var rest = await app.ListAsync(app.Queries.CurrentEventsByTag("t", Offset.Sequence(seen[0].Offset)));
        Assert.Equal(seen[1..], rest[..^1].Select(Describe));
        Assert.Equal(counts[0], (await app.RecoverAsync("id-0")).Events.Count);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_waiting_query_is_woken_after_its_shard_was_split()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        await using var app = new Application([node.Endpoint], "akka.persistence.replicated.timeout = 1h");
        var (all, byId) = (app.Follow(app.Queries.AllEvents()), app.Follow(app.Queries.EventsByPersistenceId("a", 1, long.MaxValue)));
        foreach (string goal in (string[])["4", "1", "3"])
        {
            await node.ReshardAsync(goal);
            await app.PersistAsync("a", goal);
            Assert.Equal((goal, goal), ((await all()).Event, (await byId()).Event));
        }
    }

    [Fact]
    public async Task No_event_falls_behind_an_offset_from_a_partition_whose_clock_is_a_day_ahead()
    {
        const string name = "akka.persistence.replicated.name = clocks";
        await using Application app = shared.Start(name), other = shared.Start(name);
        long tomorrow = 1000 * DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeMilliseconds();
        Assert.Equal("*1", await shared.Node.CallAsync($"JOURNAL.CLOSE a {tomorrow} {Store.Of(app.System).PartitionOf("early").Key}"));
        await app.PersistAsync("early", "x");
        var offset = Assert.Single(await app.ListAsync(app.Queries.CurrentAllEvents())).Offset;
        await Task.WhenAll(Enumerable.Range(0, 20).Select(id => other.PersistAsync($"{id}", "y")));

        // Several of them have the same time in different partitions.
        for (int left = 20; left > 0; left--)
        {
            var rest = await app.ListAsync(app.Queries.CurrentAllEvents(offset));
            Assert.Equal(left, rest.Length);
            offset = rest[0].Offset;
        }
    }

    [Fact]
    public async Task An_offset_from_a_lost_history_whose_clock_was_ahead_is_refused_also_once_the_journal_has_passed_it()
    {
        // Both have the same events up to the moment of a restore.
        await using Application lost = shared.Start(), restored = shared.Start();
        await Task.WhenAll(lost.PersistAsync("a", "x"), restored.PersistAsync("a", "x"));
        await LeapAsync(lost, days: 1);
        await lost.PersistAsync("a", "lost");
        var offset = (await lost.ListAsync(lost.Queries.CurrentAllEvents()))[^1].Offset;

        foreach (int days in (int[])[0, 2])
        {
            await LeapAsync(restored, days);
            await restored.PersistAsync("a", "new");
            var failure = await Record.ExceptionAsync(() => restored.ListAsync(restored.Queries.CurrentAllEvents(offset)));
            Assert.Contains("rebuild the projection", failure?.Message);
        }
    }

    [Fact]
    public async Task An_offset_stays_valid_if_its_event_is_deleted_or_a_restore_is_followed_by_right_clocks()
    {
        await using Application app = shared.Start(), restored = shared.Start();
        await app.PersistAsync("a", "x");
        var lost = Assert.Single(await app.ListAsync(app.Queries.CurrentAllEvents())).Offset;
        Assert.Empty(await restored.ListAsync(restored.Queries.CurrentAllEvents(lost)));

        await LeapAsync(app, days: 1);
        await app.PersistAsync("a", "ahead");
        var ahead = Assert.Single(await app.ListAsync(app.Queries.CurrentAllEvents(lost))).Offset;
        await Store.Of(app.System).PartitionOf("a").DeleteAsync("a", 2);
        Assert.Empty(await app.ListAsync(app.Queries.CurrentAllEvents(ahead)));
    }

    [Fact]
    public async Task Live_queries_are_woken_by_the_write()
    {
        await using var app = shared.Start("akka.persistence.replicated.timeout = 1h");
        var (ids, tagged) = (app.Follow(app.Queries.PersistenceIds()), app.Follow(app.Queries.EventsByTag("t")));
        var (all, byId) = (app.Follow(app.Queries.AllEvents()), app.ListAsync(app.Queries.EventsByPersistenceId("0", 2, 3)));
        for (int i = 0; i < 24; i++)
        {
            await app.PersistAsync($"{i % 6}", $"{i}#t");
            if (i < 6) Assert.Equal($"{i}", await ids());
            Assert.Equal(["t"], (await tagged()).Tags);
            Assert.Equal($"{i}#t", (await all()).Event);
        }

        Assert.Equal(["6#t", "12#t"], (await byId).Select(one => one.Event));
        Assert.Equal(["0", "1", "2", "3", "4", "5"], await app.ListAsync(app.Queries.CurrentPersistenceIds()));
        Assert.Equal(3, (await app.ListAsync(app.Queries.CurrentEventsByPersistenceId("1", 2, long.MaxValue))).Length);
    }

    [Fact]
    public async Task Resuming_within_a_split_event_skips_none_of_its_parts()
    {
        await using var app = shared.Start();
        await app.PersistAsync("a", "before", "x+y", "after");
        var all = await app.ListAsync(app.Queries.CurrentAllEvents());
        Assert.Equal(["x", "y", "after"], (await app.ListAsync(app.Queries.CurrentAllEvents(all[1].Offset))).Select(one => one.Event));
        Assert.Equal(["after"], (await app.ListAsync(app.Queries.CurrentAllEvents(all[2].Offset))).Select(one => one.Event));
        Assert.Empty(await app.ListAsync(app.Queries.CurrentAllEvents(Offset.Sequence(long.MaxValue))));
        Assert.Throws<ArgumentException>(() => app.Queries.AllEvents(Offset.TimeBasedUuid(Guid.Empty)));
    }

    [Fact]
    public async Task A_stopped_query_and_a_stopped_system_close_their_connections_quietly()
    {
        using var relay = new Relay(shared.Node);
        await using var app = new Application([relay.Endpoint], "akka.loglevel = WARNING");
        using var log = Inbox.Create(app.System);
        app.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.LogEvent));
        await app.ListAsync(app.Queries.CurrentAllEvents());
        await HasConnectionsAsync(3);
        var stop = app.Queries.AllEvents().ViaMaterialized(KillSwitches.Single<EventEnvelope>(), Keep.Right)
            .To(Sink.Ignore<EventEnvelope>()).Run(app.System);
        await HasConnectionsAsync(6);
        stop.Shutdown();
        await HasConnectionsAsync(3);
        log.Receiver.Tell("nothing was logged");
        Assert.Equal("nothing was logged", await log.ReceiveAsync(Client.Patience));
        await app.DisposeAsync();
        await HasConnectionsAsync(0);

        Task HasConnectionsAsync(int count) => Client.EventuallyAsync(async () => Assert.Equal(count, relay.Connections));
    }

    [Theory]
    [InlineData(1300)]
    [InlineData(1_790_000_000_000)]
    [InlineData(639_000_000_000_000_000)]
    [InlineData(1_790_000_000L << 32)]
    public async Task An_offset_of_another_plugin_is_refused(long offset)
    {
        await using var app = shared.Start();
        await app.PersistAsync("a", "x#t");
        var failure = await Record.ExceptionAsync(() => app.ListAsync(app.Queries.EventsByTag("t", Offset.Sequence(offset))));
        Assert.Contains("not of this journal", failure?.Message);
    }

    [Theory, Trait("Tier", "3")]
    [InlineData(3400)]
    public Task Thousands_of_live_queries_share_a_few_connections(int count) => Live_queries_share_a_few_connections(count);

    [Theory]
    [InlineData(60)]
    public async Task Live_queries_share_a_few_connections(int count)
    {
        using var relay = new Relay(shared.Node);
        await using var app = new Application([relay.Endpoint], "akka.persistence.replicated.timeout = 1h");
        var tags = Enumerable.Range(0, count).Select(tag => app.Follow(app.Queries.EventsByTag($"{tag}"))).ToList();
        await Client.EventuallyAsync(async () => Assert.Equal(3 + 32 + 16, relay.Connections));
        var (ids, byId) = (app.Follow(app.Queries.PersistenceIds()), app.Follow(app.Queries.EventsByPersistenceId("b", 1, 1)));
        foreach (string id in (string[])["a", "b"])
        {
            await app.PersistAsync(id, [.. Enumerable.Range(0, count).Select(tag => $"{id}#{tag}")]);
            foreach (var (tag, next) in tags.Index()) Assert.Equal($"{id}#{tag}", (await next()).Event);
            Assert.Equal(id, await ids());
        }

        Assert.Equal("b#0", (await byId()).Event);
        Assert.InRange(relay.Connections, 3, 3 + 32 + 16);
    }

    [Fact]
    public async Task A_query_in_a_history_fails_in_another_one_also_if_it_was_running_before()
    {
        await using var other = await ClusterNode.StartAsync();
        await using var first = await ClusterNode.StartAsync();
        using var relay = new Relay(first);
        await using var app = new Application([relay.Endpoint]);
        await app.PersistAsync("a", "old");
        var queries = app.Queries.InHistory(await app.Queries.GetHistoryAsync());
        var stored = Assert.Single(await app.ListAsync(queries.CurrentAllEvents())).Offset;
        var next = app.Follow(queries.AllEvents());
        Assert.Equal("old", (await next()).Event);

        relay.Node = other;
        await first.DisposeAsync();
        await app.PersistAsync("b", "new");

        Assert.Contains("before a restore", $"{await Assert.ThrowsAnyAsync<Exception>(next)}");
        await Assert.ThrowsAsync<ArgumentException>(() => app.ListAsync(queries.CurrentAllEvents(stored)));
        Assert.Single(await app.ListAsync(app.Queries.CurrentAllEvents(stored)));
        Assert.Single(await app.ListAsync(app.Queries.InHistory(await app.Queries.GetHistoryAsync()).CurrentAllEvents()));
    }

    [Fact]
    public async Task A_user_with_the_rights_of_a_journal_may_ask_for_the_history()
    {
        await shared.Node.CallAsync("ACL SETUSER projector on >pw ~journal:* +@read +@write +@connection -@dangerous");
        await using var app = shared.Start("akka.persistence.replicated { user = projector, password = pw }");
        Assert.Matches("^[0-9a-f]{16}$", await app.Queries.GetHistoryAsync());
    }

    /// <summary>Leaves the partition of the id "a" as a leader does whose clock is that far ahead.</summary>
    private async Task LeapAsync(Application app, int days)
    {
        long time = 1000 * DateTimeOffset.UtcNow.AddDays(days).ToUnixTimeMilliseconds();
        Assert.Equal("*1", await shared.Node.CallAsync($"JOURNAL.CLOSE a {time} {Store.Of(app.System).PartitionOf("a").Key}"));
    }

    private static (long Offset, string Id, long Number) Describe(EventEnvelope envelope) =>
        (((Sequence)envelope.Offset).Value, envelope.PersistenceId, envelope.SequenceNr);
}
