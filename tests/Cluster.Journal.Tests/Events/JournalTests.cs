using Akka.Persistence.Replicated.Client;
using Cluster.TestSupport;

namespace Cluster.Journal.Tests.Events;

[Collection(nameof(SharedNode))]
public class JournalTests(SharedNode shared)
{
    private static readonly string Unstorable = "x#" + new string('t', 3000);

    [Fact]
    public async Task Events_are_recovered_in_order_within_the_bounds_and_outlast_FLUSHALL()
    {
        await using var app = shared.Start();
        object[] events = [.. Enumerable.Range(1, 3000).Select(i => $"event {i}#tag")];
        await app.PersistAsync("a", events);
        Assert.Equal(":0", await shared.Node.CallAsync("DBSIZE"));
        Assert.Equal("+OK", await shared.Node.CallAsync("FLUSHALL"));
        Assert.Equal(events, (await app.RecoverAsync("a")).Events);
        Assert.Equal(events[..7], (await app.RecoverAsync("a", new Recovery(SnapshotSelectionCriteria.None, 7))).Events);
        Assert.Equal(events[..3], (await app.RecoverAsync("a", new Recovery(SnapshotSelectionCriteria.None, 7, 3))).Events);
    }

    [Fact]
    public async Task Stale_writers_fail_also_with_a_rejected_event_and_stop_nobody_else()
    {
        await using var app = shared.Start();
        var writers = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => app.RecoverAsync("a")));
        await writers[0].PersistAsync("first");
        await Assert.ThrowsAsync<StaleWriterException>(() => writers[1].PersistAsync(Unstorable));
        await Assert.ThrowsAsync<FormatException>(() => writers[2].PersistAsync("unfit"));
        foreach (var stale in writers[3..]) await Assert.ThrowsAsync<StaleWriterException>(() => stale.PersistAsync("first", "more"));
        await writers[0].PersistAsync("second");
        Assert.Equal(["first", "second"], (await app.RecoverAsync("a")).Events);
    }

    [Fact]
    public async Task A_writer_that_is_ahead_of_the_journal_is_stale_unless_it_has_recovered_such_a_snapshot()
    {
        await using var app = shared.Start();
        var plugins = Akka.Persistence.Persistence.Instance.Apply(app.System);
        AtomicWrite[] write = [new(new Persistent("past a gap", 8, "a", writerGuid: "survivor"))];
        var failed = await plugins.JournalFor("")
            .Ask<WriteMessagesFailed>(asker => new WriteMessages(write, asker, 1), Client.Patience, CancellationToken.None);
        Assert.IsType<StaleWriterException>(failed.Cause.GetBaseException());
        Assert.Empty(await app.ListAsync(app.Queries.CurrentPersistenceIds()));

        await plugins.SnapshotStoreFor("").Ask<SaveSnapshotSuccess>(new SaveSnapshot(new("a", 7, DateTime.UtcNow), "7"), Client.Patience);
        await app.PersistAsync("a", "8");
        Assert.True(await app.RecoverAsync("a") is { Snapshot: "7", Events: ["8"], Highest: 8 });
    }

    [Fact]
    public async Task A_time_may_be_decades_ahead_but_not_centuries()
    {
        await using var app = shared.Start();
        string key = Store.Of(app.System).PartitionOf("a").Key;
        Assert.Contains("100 years", await shared.Node.CallAsync($"JOURNAL.CLOSE a {1L << 54} {key}"));
        Assert.Contains("100 years", await shared.Node.CallAsync($"JOURNAL.APPEND {key} {1L << 54} a 1 1 0 x"));
        long ahead = DateTimeOffset.UtcNow.AddYears(99).ToUnixTimeMilliseconds() * 1000;
        Assert.Equal("*1", await shared.Node.CallAsync($"JOURNAL.CLOSE a {ahead} {key}"));
        await app.PersistAsync("a", "one");
        await app.PersistAsync("b", "two");
        Assert.Equal(["one", "two"], (await app.ListAsync(app.Queries.CurrentAllEvents())).Select(one => one.Event));
    }

    [Fact]
    public async Task A_rejected_write_stores_none_of_its_events_and_the_actor_goes_on()
    {
        await using var app = shared.Start();
        var actor = await app.RecoverAsync("a");
        Assert.False(await actor.PersistAsync("fine", Unstorable));
        Assert.False(await actor.PersistAsync(new byte[17 << 20]));
        Assert.True(await actor.PersistAsync("later"));
        Assert.Equal(["later"], (await app.RecoverAsync("a")).Events);
        Assert.Equal(4, Assert.Single(await app.ListAsync(app.Queries.CurrentAllEvents())).SequenceNr);
    }

    [Fact]
    public async Task A_write_whose_reply_is_lost_succeeds_once_even_if_another_writer_has_followed()
    {
        const string name = "akka.persistence.replicated.name = lost-reply";
        using var relay = new Relay(shared.Node);
        await using Application app = new([relay.Endpoint], name), other = shared.Start(name);
        var actor = await app.RecoverAsync("a");
        relay.LoseNextReply(() => other.PersistAsync("a", "three"));
        Assert.True(await actor.PersistAsync("one", "two"));
        Assert.Equal(["one", "two", "three"], (await app.ListAsync(app.Queries.CurrentAllEvents())).Select(one => one.Event));
    }

    [Fact]
    public async Task Deleting_everything_keeps_the_highest_number_and_what_is_persisted_meanwhile()
    {
        await using var app = shared.Start();
        var actor = await app.RecoverAsync("a");
        await actor.PersistAsync([.. Enumerable.Repeat("old#tag", 500)]);
        await actor.DoAsync<DeleteMessagesSuccess>(recorder =>
        {
            recorder.DeleteMessages(long.MaxValue);
            recorder.Persist("new#tag", _ => { });
        });
        Assert.Equal("new#tag", Assert.Single(await app.ListAsync(app.Queries.CurrentEventsByTag("tag"))).Event);
        await actor.DeleteAsync(501);
        Assert.True(await app.RecoverAsync("a") is { Events: [], Highest: 501 });
    }

    [Fact]
    public async Task Snapshots_are_selected_replaced_and_deleted_by_their_criteria()
    {
        await using var app = shared.Start();
        var actor = await app.RecoverAsync("a");
        for (int number = 0; number < 5; number++)
        {
            await actor.SaveAsync("replaced");
            await actor.SaveAsync($"at {number}");
            await actor.PersistAsync($"{number + 1}");
        }

        Assert.True(await app.RecoverAsync("a") is { Snapshot: "at 4", Events: ["5"] });
        Assert.Null((await app.RecoverAsync("a", new Recovery(new SnapshotSelectionCriteria(4, DateTime.UnixEpoch)))).Snapshot);
        await actor.DoAsync<DeleteSnapshotSuccess>(recorder => recorder.DeleteSnapshot(4));
        await actor.DoAsync<DeleteSnapshotsSuccess>(recorder => recorder.DeleteSnapshots(new(2, DateTime.MaxValue, 1)));
        Assert.Equal("at 3", (await app.RecoverAsync("a")).Snapshot);
        Assert.Equal("at 0", (await app.RecoverAsync("a", new Recovery(new SnapshotSelectionCriteria(2)))).Snapshot);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_snapshot_may_be_larger_than_a_value_and_an_event_larger_than_a_page()
    {
        await using var app = shared.Start();
        byte[] snapshot = new byte[65 << 20];
        new Random(1).NextBytes(snapshot);
        var actor = await app.RecoverAsync("a");
        await actor.SaveAsync(snapshot);
        await actor.PersistAsync("before", snapshot[..(3 << 20)], "after");
        var recovered = await app.RecoverAsync("a");
        Assert.True(snapshot.SequenceEqual((byte[])recovered.Snapshot!));
        Assert.True(recovered.Events is ["before", byte[] large, "after"] && large.SequenceEqual(snapshot[..(3 << 20)]));
        Assert.Equal(3, (await app.ListAsync(app.Queries.CurrentAllEvents())).Length);
    }

    [Fact]
    public async Task Persistence_ids_spread_over_all_partitions_and_shards()
    {
        await using var app = shared.Start();
        var store = Store.Of(app.System);
        var counts = Enumerable.Range(0, 1600).CountBy(i => store.PartitionOf($"account-{i}")).ToDictionary();
        Assert.All(store.Partitions, partition => Assert.InRange(counts[partition], 70, 130));
        long[] shards = await Task.WhenAll(store.Partitions.Select(partition => partition.ShardAsync()));
        Assert.Equal([5, 6, 5], shards.CountBy(shard => shard).Select(shard => shard.Value));
    }

    [Fact]
    public async Task A_copy_keeps_numbers_and_the_snapshot_adds_tags_and_resumes()
    {
        const string local = "cluster.persistence";
        using var folder = new TemporaryFolder();
        await using var app = shared.Start();
        app.System.Settings.InjectTopLevelFallback(Cluster.Persistence.DurablePersistence.InFolder(folder.Path));
        Task<long> CopyAsync() => ReplicatedPersistence.CopyAsync(app.System, ["a", "b"], $"{local}.journal", $"{local}.snapshot-store");
        var (a, b) = (await app.RecoverAsync("a", plugin: local), await app.RecoverAsync("b", plugin: local));
        await a.PersistAsync([.. Enumerable.Repeat("x#tag", 2100)]);
        await a.SaveAsync("state");
        await a.DeleteAsync(1500);
        await b.PersistAsync("gone", "gone");
        await b.DeleteAsync(2);
        Assert.Equal(600, await CopyAsync());
        await a.PersistAsync("late#tag");
        Assert.Equal(1, await CopyAsync());
        Assert.True(await app.RecoverAsync("a") is { Snapshot: "state", Events: ["late#tag"], Highest: 2101 });
        Assert.True(await app.RecoverAsync("b") is { Events: [], Highest: 2 });
        Assert.Equal(601, (await app.ListAsync(app.Queries.CurrentEventsByTag("tag"))).Length);
        await app.PersistAsync("b", "by an actor");
        Assert.Contains("'b' is not copied", (await Assert.ThrowsAsync<InvalidOperationException>(CopyAsync)).Message);
    }

    [Fact]
    public async Task What_the_first_version_has_sent_is_recovered()
    {
        foreach (string command in File.ReadLines(Repository.Path("tests", "fixtures", "journal-v1", "plugin.txt")))
            Assert.Matches(@"^(\*1|\+OK)$", await shared.Node.CallAsync(command));
        await using var app = shared.Start("akka.persistence.replicated.name = golden");
        for (int i = 0; i < 48; i++) Assert.Equal(["one"], (await app.RecoverAsync($"ü-{i}")).Events);
        Assert.True(await app.RecoverAsync("all") is { Snapshot: byte[] and [1, 2], Events: ["two"], Highest: 3 });
    }
}
