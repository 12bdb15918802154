using System.Text.RegularExpressions;
using Cluster.Commands.Placement;
using Cluster.Feed;
using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Cluster.Server.Api.Feeds;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Feeds;

/// <summary>A consumer of one node with three shards. The keys with the tag {b} are in shard 0.</summary>
public sealed class FeedClientTests(RunningNode node) : MoveFixture(node)
{
    private static readonly string Guide = Repository.Text("docs", "operations", "feed.md");

    private readonly string _slot = $"s{Guid.NewGuid():N}";
    private string? _cursor;

    [Fact]
    public async Task A_job_that_is_pushed_and_popped_appears_and_a_transaction_stays_together()
    {
        await RunAsync("HSET {b}old f v");
        using var feed = await CreateAsync();
        var copy = Assert.Single(await ReadAsync(feed));
        Assert.Equal(("hset {b}old f v", null), ($"{copy}", copy.Time));
        await RunAsync("RPUSH {b}q job", "PING", "MULTI", "LPOP {b}q", "HINCRBY {b}old n 2", "SET {b}s v", "EXEC");
        Assert.Equal(
            ["rpush {b}q job", "lpop {b}q 1 +", "del {b}q +", "hset {b}old n 2 +", "set {b}s v"],
            (await ReadAsync(feed)).Select(change => $"{change}{(change.HasMore ? " +" : "")}"));
        Assert.Empty(await ReadAsync(feed));
    }

    [Fact]
    public async Task The_events_of_a_journal_come_as_changes_and_in_a_copy()
    {
        using var feed = await CreateAsync();
        await ReadAsync(feed, FeedRange.FromNow);
        Assert.Empty(await EveryWrite.RunAsync(Port, 0, "", EveryWrite.OnJournals));
        string[] kept = ["addevent j cart 2 red blue two", "addevent j cart 3 three", "addevent j other 1 back", "addevent j other 2 b"];
        string[] passing =
        [
            "addevent j cart 1 one", "deleteevents j cart 1 1", "addevent j other 1 a", "deleteevents j other 1 1",
            "addevent k old 1 imported", "deletepartition k",
        ];
        Assert.Equal(kept.Concat(passing).Order(), WithoutTimes(await ReadAsync(feed, withEvents: true)));
        _cursor = null;
        Assert.Equal(kept, WithoutTimes(await ReadAsync(feed, withEvents: true)));

        static IEnumerable<string> WithoutTimes(List<FeedChange> changes) =>
            changes.Select(change => Regex.Replace($"{change}", @" \d{4,}", "")).Order();
    }

    [Fact]
    public async Task A_copy_that_was_interrupted_begins_again_with_a_flush_of_its_shard()
    {
        await RunAsync("RPUSH {b}q 1", "SET {a}other 1");
        using var feed = await CreateAsync();
        _cursor = (await feed.ReadAsync().Skip(1).FirstAsync()).Cursor;
        var changes = (await ReadAsync(feed)).FindAll(change => change.Database == 0);
        Assert.Equal(["flush  0 5461 ALL", "rpush {b}q 1", "set {a}other 1"], changes.Select(change => $"{change}"));
        Assert.Equal((true, false), (changes[0].Flushes("{b}q"u8), changes[0].Flushes("{a}other"u8)));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_reading_until_now_finishes_the_copy_that_a_later_write_has_begun()
    {
        using var feed = await CreateAsync(new() { TakesEdits = true });
        string value = new('x', 1 << 20);
        await RunAsync([.. Enumerable.Range(0, 65).Select(i => $"RPUSH {{b}}list {i}{value}")]);
        await ReadAsync(feed, FeedRange.FromNow);

        // Shard 0 reaches its end at once, while this backlog of another shard keeps the reading open.
        await RunAsync([.. Enumerable.Repeat($"RPUSH {{a}}backlog {value}", 40)]);
        await using var reading = feed.ReadAsync(_cursor, FeedRange.UntilNow).GetAsyncEnumerator();
        for (int i = 0; i < 10; i++) await reading.MoveNextAsync();
        Assert.Equal("65", await RunAsync("SORT {b}list BY nosort STORE {b}list"));
        await feed.ReadAsync(_cursor).FirstAsync(batch => batch.Changes is [{ Operation: "flush" }, ..]);

        List<bool> copying = [];
        while (await reading.MoveNextAsync()) copying.Add(reading.Current.IsCopying);
        Assert.Equal((true, false), (copying.Contains(true), copying[^1]));
        await feed.DropAsync();
    }

    [Fact]
    public async Task A_cursor_that_the_feed_cannot_continue_is_refused_by_name()
    {
        using var feed = new FeedClient(_slot, [Http]);
        await RefusesAsync(feed, null, FeedError.NoSlot);
        await feed.CreateAsync();
        await ReadAsync(feed, FeedRange.FromNow);
        await RefusesAsync(feed, _cursor![..^2], FeedError.Refused);
        var foreign = new FeedCursor(new ClusterLineage(Guid.NewGuid(), 0, Guid.Empty), _slot);
        foreign.Positions[0] = new FeedPosition(FeedStage.Reading, 1);
        await RefusesAsync(feed, $"{foreign}", FeedError.OtherHistory);
        Assert.Equal(FeedError.OtherHistory, (await Assert.ThrowsAsync<FeedException>(() => feed.ConfirmAsync($"{foreign}"))).Error);

        await feed.DropAsync();
        await RunAsync("SADD missed 1");
        await feed.CreateAsync();
        await RefusesAsync(feed, _cursor, FeedError.Gap);
    }

    [Fact]
    public void A_cursor_begins_the_child_of_a_join_once_and_after_both_parents()
    {
        var map = ShardMap.Initial(2).WithMoveTo([KeyRange.All]).Finished;
        var cursor = new FeedCursor(new ClusterLineage(Guid.NewGuid(), 0, Guid.Empty), _slot);
        (cursor.Positions[0], cursor.Positions[1]) = (new(FeedStage.Ended), new(FeedStage.Reading, 7));
        cursor.ForgetEnded(map);
        Assert.Empty(cursor.DueAfter(0, map));
        Assert.Equal([0], cursor.Finished(map));
        cursor.Positions[1] = new(FeedStage.Ended);
        cursor.Positions[Assert.Single(cursor.DueAfter(1, map))] = new(FeedStage.Reading, 3);
        cursor.ForgetEnded(map);
        Assert.Equal([2], cursor.Positions.Keys);
        Assert.Equal([0, 1], cursor.Finished(map));
    }

    [Fact]
    public void The_position_of_one_shard_is_no_cursor_of_several()
    {
        var lineage = new ClusterLineage(Guid.NewGuid(), 0, Guid.Empty);
        var halves = ShardMap.Initial(1).WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]).Finished;
        string TextOf(int shard, FeedStage stage) => $"{new FeedCursor(lineage, _slot) { Positions = { [shard] = new(stage, 7) } }}";

        Assert.Equal([0], FeedCursor.Parse(TextOf(0, FeedStage.Reading), lineage, _slot, halves).Positions.Keys);
        Assert.Throws<FormatException>(() => FeedCursor.Parse(TextOf(0, FeedStage.Reading), lineage, _slot, ShardMap.Initial(2)));
        Assert.Throws<FormatException>(() => FeedCursor.Parse(TextOf(1, FeedStage.Reading), lineage, _slot, halves));
        Assert.Throws<FormatException>(() => FeedCursor.Parse(TextOf(0, FeedStage.Ended), lineage, _slot, halves));
    }

    [Fact]
    public async Task A_user_gets_only_the_keys_that_it_may_read_and_is_told_when_another_one_is_renamed_to_them()
    {
        Assert.Equal("OK", await RunAsync("SADD {b}own 1", "SADD {b}secret 1", $"ACL SETUSER reader on >pw ~{{b}}own* feed:{_slot}"));
        using var feed = await CreateAsync(new FeedClientOptions { User = "reader", Password = "pw" });
        Assert.Equal("sadd {b}own 1", $"{Assert.Single(await ReadAsync(feed))}");
        await RunAsync("MULTI", "SADD {b}own 2", "SADD {b}secret 2", "EXEC");
        Assert.Equal(("sadd {b}own 2", false), (await ReadAsync(feed)).Select(change => ($"{change}", change.HasMore)).Single());
        await RunAsync("RENAME {b}secret {b}own2");
        await RefusesAsync(feed, _cursor, FeedError.Gap);
        using var other = new FeedClient("other", [Http], new FeedClientOptions { User = "reader", Password = "pw" });
        await RefusesAsync(other, null, FeedError.Refused);
    }

    [Fact]
    public async Task The_verb_prints_each_change_once_with_a_cursor_file()
    {
        string[] verb = ["changes", _slot, "--at", Address, "--until-now", "--cursor-file", Path.Combine(Files.Path, "cursor")];
        await ExpectAsync(1, $"cluster slot create {_slot}`", verb);
        await ExpectAsync(0, "", "slot", "create", _slot, "--at", Address);
        await RunAsync("SADD k \u00ff");
        await ExpectAsync(0, """{"op":"sadd","db":0,"base64":true,"key":"aw==","args":["/w=="]}""", verb);
        await RunAsync("SADD k 2");
        using var output = new StringWriter();
        Assert.Equal(0, await ClusterProgram.RunAsync(verb, output, output));
        Assert.Matches("""^\{"op":"sadd","db":0,"key":"k","args":\["2"\],"time":\d+\}\n$""", $"{output}");
    }

    [Fact]
    public void The_guide_begins_with_the_example() =>
        Assert.Contains($"```csharp\n{Repository.Text("examples", "feed", "Program.cs").Split("\nvoid Apply")[0]}```", Guide);

    [Fact, Trait("Tier", "2")]
    public async Task The_example_keeps_its_table_equal_to_the_hashes_through_a_kill()
    {
        string file = Path.Combine(Files.Path, "mirror.db"), configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
        string program = Path.Combine(AppContext.BaseDirectory, "..", "..", "feed", configuration, "feed.dll");
        await RunAsync("HSET {b}1 a 1 b 2", "HSET gone a 1");
        await MirrorsAsync("0 gone a 1,0 {b}1 a 1,0 {b}1 b 2");
        await RunAsync("HDEL {b}1 a", "COPY {b}1 {b}2 DB 1", "FLUSHDB", "HINCRBY {b}1 n 5");
        await RunAsync("SELECT 2", "HSET x f 1", "HSET y f 1", "SET y 1", "SWAPDB 1 2");
        await MirrorsAsync("0 {b}1 n 5,1 x f 1,2 {b}2 b 2");

        async Task MirrorsAsync(string expected)
        {
            using var example = System.Diagnostics.Process.Start("dotnet", [program, file, $"{Http}"]);
            try
            {
                await Poll.UntilAsync("the table is equal", () => Task.FromResult(Rows() is var rows && rows == expected ? null : rows));
            }
            finally
            {
                example.Kill();
                await example.WaitForExitAsync();
            }
        }

        string Rows()
        {
            using var db = new SqliteConnection($"Data Source={file};Pooling=false");
            db.Open();
            using var query = new SqliteCommand("SELECT count(*) FROM sqlite_master WHERE name = 'fields'", db);
            if ((long)query.ExecuteScalar()! == 0) return "no table";
            query.CommandText = "SELECT group_concat(concat_ws(' ', db, key, field, value) ORDER BY db, key, field) FROM fields";
            return $"{query.ExecuteScalar()}";
        }
    }

    private static async Task RefusesAsync(FeedClient feed, string? cursor, FeedError error) => Assert.Equal(
        error, (await Assert.ThrowsAsync<FeedException>(async () => await feed.ReadAsync(cursor, FeedRange.UntilNow).CountAsync())).Error);

    private async Task<FeedClient> CreateAsync(FeedClientOptions? options = null)
    {
        var feed = new FeedClient(_slot, [Http], options);
        await feed.CreateAsync();
        return feed;
    }

    /// <param name="withEvents">They outlive the test that has written them.</param>
    private async Task<List<FeedChange>> ReadAsync(FeedClient feed, FeedRange range = FeedRange.All, bool withEvents = false)
    {
        var batches = await feed.ReadAsync(_cursor, range | FeedRange.UntilNow).ToListAsync();
        await feed.ConfirmAsync(_cursor = batches[^1].Cursor);
        return [.. batches.SelectMany(batch => batch.Changes).Where(change => withEvents || change.Operation != "addevent")];
    }
}
