using Cluster.Commands.Notes;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Import;
using Cluster.Shards.Topology;
using Xunit;

namespace Cluster.Node.Tests.Verbs.RedisKeys;

[Trait("Tier", "2")]
public sealed class KeyUndoTests
{
    private const int Seeds = 60;

    /// <summary>A twin gets the same writes without the mistake. Even seeds write later only what the mistake has not touched.</summary>
    [Fact]
    public async Task After_an_undo_each_difference_from_a_run_without_the_mistake_is_a_listed_conflict()
    {
        using var node = await ArchivingNode.StartAsync();
        using var twin = await ArchivingNode.StartAsync();
        var programs = Enumerable.Range(0, Seeds).Select(seed => new KeyProgram(seed)).ToList();
        string[] filling = [.. programs.SelectMany(program => program.Fill())];
        await Task.WhenAll(node.RunAsync(filling), twin.RunAsync(filling));
        string since = await node.MomentAsync();
        await Contents.RunAsync(node.Port, programs.SelectMany(program => program.Mistake()));
        string until = await node.MomentAsync();
        var mistaken = await KeyProgram.ReadItemsAsync(node.Port);
        await WriteLaterAsync();
        var resharding = await ArchivingNode.TryAsync("reshard", "3", "--at", node.Address);
        Assert.True(resharding.Code == 0, resharding.Text);
        await WriteLaterAsync();
        var written = await KeyProgram.ReadItemsAsync(node.Port);
        string[] undo = ["--since", since, "--until", until, "--keys", "s*", "--json"];

        string[] planned = ArchivingNode.ItemsIn(await node.ExpectAsync(1, "undo", [.. undo, "--dry-run"]));
        Assert.Equal(written, await KeyProgram.ReadItemsAsync(node.Port));
        using (var killed = NodeProcess.Start(node.Verb("undo", undo)))
        {
            for (int line = 0; line < 5; line++) await killed.LineAsync();
            await killed.KillAsync();
        }

        string[] conflicts = ArchivingNode.ItemsIn(await node.ExpectAsync(1, "undo", undo));
        Assert.Equal(planned.Where(item => item.StartsWith("conflict ", StringComparison.Ordinal)).Order(), conflicts.Order());
        Assert.DoesNotContain(conflicts, item => KeyProgram.SeedOf(item) % 2 == 0);
        var undone = await KeyProgram.ReadItemsAsync(node.Port);
        var expected = await KeyProgram.ReadItemsAsync(twin.Port);
        Assert.All(Differences(expected, undone), item =>
            Assert.True(conflicts.Contains($"conflict {item}") || conflicts.Contains($"conflict {KeyProgram.KeyOf(item)}"), item));
        Assert.Empty(Differences(mistaken, written).Intersect(Differences(written, undone)));
        foreach (string state in (string[])["restored", "reverted", "removed", "conflict"])
            Assert.True(planned.Count(item => item.StartsWith(state, StringComparison.Ordinal)) > Seeds / 2, state);

        async Task WriteLaterAsync()
        {
            // A command that fails or changes nothing is no write.
            string[] commands = [.. programs.SelectMany(program => program.Later())];
            var replies = await Contents.RunAsync(node.Port, commands);
            await Contents.RunAsync(twin.Port, commands.Where((command, i) => KeyProgram.HasWritten(command, replies[i])));
        }
    }

    [Fact]
    public async Task A_JSON_document_goes_back_whole_across_a_resharding_unless_it_was_written_since()
    {
        using var node = await ArchivingNode.StartAsync();
        string large = $$"""{"n":1,"list":[{{string.Join(',', Enumerable.Range(0, 60_000))}}]}""";
        await node.RunAsync($"JSON.SET trimmed $ {large}", $"JSON.SET deleted $ {large}", "JSON.SET small $ [1]", "JSON.SET later $ [1]");
        string since = await node.MomentAsync();
        await node.RunAsync("JSON.ARRTRIM trimmed $.list 0 2000", "JSON.DEL deleted", "JSON.CLEAR small", "JSON.CLEAR later");
        string until = await node.MomentAsync();
        await node.RunAsync("JSON.ARRAPPEND later $ 2", $"JSON.SET moved $ {large}");
        Assert.Equal(0, (await ArchivingNode.TryAsync("reshard", "3", "--at", node.Address)).Code);

        string[] undo = ["--since", since, "--until", until, "--keys", "*", "--json"];
        string[] items = ArchivingNode.ItemsIn(await node.ExpectAsync(1, "undo", undo));

        Assert.Equal(["conflict key later"], items);
        string[] expected = [$"0 deleted -1 {large}", "0 later -1 [2]", $"0 moved -1 {large}", "0 small -1 [1]", $"0 trimmed -1 {large}"];
        Contents.AssertEqual(expected, await Contents.OfAsync([node.Port]));
    }

    [Fact]
    public async Task A_later_write_stays_even_if_it_left_the_value_as_the_mistake_had()
    {
        using var node = await ArchivingNode.StartAsync();
        await node.RunAsync("SET text good", "HSET again f good", "SADD readers ada bob", "RPUSH queue a b", "HSET other f good g good");
        await node.RunAsync("HSET session token 1", "EXPIREAT session 8000000000", "HSET noted f good g good");
        string since = await node.MomentAsync();
        await node.RunAsync("SET text bad", "HSET again f bad", "SREM readers ada", "LPOP queue", "HSET other f bad");
        await node.RunAsync("DEL session", "SET sliding bad PX 4000", "SET witness 1 PX 4000", "HSET noted f bad g bad");
        string until = await node.MomentAsync();
        await node.RunAsync("EXPIRE sliding 3600", "HSET session seen 2");
        await node.RunAsync("SET text bad", "HSET again f bad seen 1", "SADD readers ada", "RPUSH queue c");
        await node.RunAsync("SREM readers ada", "RPOP queue", "HSET other g new");
        Assert.Equal(0, (await ArchivingNode.TryAsync("slot", "create", "feed", "--at", node.Address)).Code);
        await node.RunAsync("HSET noted f bad seen 1");
        await Poll.UntilAsync("the first time has passed", async () => await node.RunAsync("EXISTS witness") == "0" ? null : "not yet");

        string output = await node.ExpectAsync(1, "undo", "--since", since, "--until", until, "--keys", "*", "--json");

        Assert.Equal(
            [
                "conflict field f of key again", "conflict field f of key noted", "conflict key queue", "conflict key sliding",
                "conflict key text", "conflict member ada of key readers",
            ],
            ArchivingNode.ItemsIn(output).Order(StringComparer.Ordinal));
        Assert.Equal(("bad", "bad"), (await node.RunAsync("GET text"), await node.RunAsync("HGET again f")));
        Assert.Equal(("[bob]", "[b]"), (await node.RunAsync("SMEMBERS readers"), await node.RunAsync("LRANGE queue 0 -1")));
        Assert.Equal("[bad, good]", await node.RunAsync("HMGET noted f g"));
        Assert.Equal("[1, 2]", await node.RunAsync("HMGET session token seen"));
        Assert.Equal("8000000000", await node.RunAsync("EXPIRETIME session"));
        Assert.Equal("[good, new]", await node.RunAsync("HMGET other f g"));
    }

    /// <summary>Records below level 11 have no marks, so there each small collection that was written since may be a new one.</summary>
    [Theory, InlineData(10), InlineData(11)]
    public async Task Nothing_returns_into_a_collection_that_has_since_been_replaced_as_a_whole(int level)
    {
        using var node = await ArchivingNode.StartAsync((FeatureRange.Variable, $"10-{level}"));
        string[] sets = ["{a}renamed", "{a}stored", "{a}copied", "{a}rebuilt", "{a}deleted", "{a}added", "{a}untouched"];
        await node.RunAsync([.. sets.Select(key => $"SADD {key} old kept"), "XADD {a}stream 1-1 f v", "XADD {a}stream 2-1 f v"]);
        await node.RunAsync($"SADD large old {string.Join(' ', Enumerable.Range(0, 2000))}");
        string since = await node.MomentAsync();
        await node.RunAsync([.. sets.Select(key => $"SREM {key} old"), "DEL {a}deleted", "XDEL {a}stream 1-1", "SREM large old"]);
        string until = await node.MomentAsync();
        await node.RunAsync(
            "SADD {a}new kept new", "COPY {a}new {a}copied REPLACE", "SUNIONSTORE {a}deleted {a}new", "SADD large new",
            "MULTI", "SUNIONSTORE {a}stored {a}new", "DEL {a}rebuilt", "SADD {a}rebuilt kept new", "SADD {a}added new", "EXEC",
            "RENAME {a}new {a}renamed", "XADD {a}new 2-1 f v", "XADD {a}new 3-1 f v", "RENAME {a}new {a}stream");

        string output = await node.ExpectAsync(1, "undo", "--since", since, "--until", until, "--keys", "*", "--json");

        string[] replaced = level == 10 ? sets[..^1] : sets[..^2];
        string[] conflicts = [.. replaced.Select(key => key == "{a}deleted" ? $"key {key}" : $"member old of key {key}"), "key {a}stream"];
        Assert.Equal(conflicts.Select(item => $"conflict {item}").Order(), ArchivingNode.ItemsIn(output).Order());
        Assert.Equal(level == 10, output.Contains("below feature level 11"));
        foreach (string key in sets.Append("large"))
            Assert.Equal((key, replaced.Contains(key) ? "0" : "1"), (key, await node.RunAsync($"SISMEMBER {key} old")));
        Assert.Equal("2", await node.RunAsync("XLEN {a}stream"));
    }

    [Fact]
    public void The_mark_of_a_replaced_key_keeps_its_stored_form() =>
        Assert.Equal("00B78EC36AF4D19B0000000000000000EDFE000042498371", Convert.ToHexString(RecordNote.MarkOf("123456789"u8).Span));

    /// <summary>After these mistakes the shards write on their own: they expire keys, and free the pages of large removals.</summary>
    [Fact]
    public async Task A_flush_wrong_expiry_times_and_large_removals_are_taken_back()
    {
        using var node = await ArchivingNode.StartAsync();
        var many = Enumerable.Range(1, 6000);
        await node.RunAsync(
        [
            $"RPUSH list {string.Join(' ', many)}", $"ZADD scores {string.Join(' ', many.Select(i => $"{i} member:{i}"))}",
            .. many.Select(i => $"XADD stream {i}-1 f v"), "XGROUP CREATE stream readers 0",
            "XREADGROUP GROUP readers ada STREAMS stream >",
            "SET text kept", "HSET fields f 1 g 2", "HSETEX timed EX 3600 FIELDS 1 f 1", "SET session 1 EX 3600",
            "SELECT 1", .. many.Take(150).Select(i => $"SET flushed:{i} {i}"),
        ]);
        string[] expected = await Contents.OfAsync([node.Port]);
        string since = await node.MomentAsync();
        await node.RunAsync(
            "LTRIM list 0 9", "ZREMRANGEBYRANK scores 10 -1", "XTRIM stream MAXLEN 10", "XGROUP DESTROY stream readers",
            "PEXPIRE text 1500", "HPEXPIRE fields 1500 FIELDS 1 f", "HPERSIST timed FIELDS 1 f", "DEL session", "SET added 1",
            "SELECT 1", "FLUSHDB");
        string until = await node.MomentAsync();
        await node.RunAsync("XADD stream 7000-1 f v");
        await Poll.UntilAsync("the wrong times have passed", async () => await node.RunAsync("HEXISTS fields f") == "0" ? null : "not yet");

        string[] undo = ["--since", since, "--until", until, "--keys", "*"];
        await node.ExpectAsync(0, "undo", undo);

        Assert.Equal("6001", await node.RunAsync("XLEN stream"));
        await node.ExpectAsync(1, "undo", "--since", since, "--until", until, "--keys", "misspelt");
        Assert.Matches(@"(?m)^\d+ unchanged\n\z", await node.ExpectAsync(0, "undo", undo));
        await node.RunAsync("XDEL stream 7000-1");
        string[] undone = await Contents.OfAsync([node.Port]);
        Contents.AssertEqual([.. expected.Where(IsNoStream)], [.. undone.Where(IsNoStream)]);
        Assert.StartsWith("[6000, 1-1, 6000-1", await node.RunAsync("XPENDING stream readers"), StringComparison.Ordinal);

        static bool IsNoStream(string line) => !line.StartsWith("0 stream ", StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_undo_brings_back_released_entries_and_idempotent_IDs_and_forgets_the_ID_of_an_undone_entry()
    {
        using var node = await ArchivingNode.StartAsync();
        await node.RunAsync("XADD s 9999999999999-0 f v", "XADD s IDMP p old * f v", "XGROUP CREATE s g 0");
        await node.RunAsync("XNACK s g FAIL IDS 2 9999999999999-1 9999999999999-0 FORCE", "COPY s deleted");
        string since = await node.MomentAsync();
        await node.RunAsync("XCFGSET s IDMP-MAXSIZE 1", "XADD s IDMP p wrong * f v", "XGROUP DESTROY s g", "DEL deleted");
        string until = await node.MomentAsync();
        await node.RunAsync("XADD s IDMP q later * f v");

        await node.ExpectAsync(0, "undo", "--since", since, "--until", until, "--keys", "*");

        foreach (string key in new[] { "s", "deleted" })
        {
            Assert.Equal("9999999999999-1", await node.RunAsync($"XADD {key} IDMP p old * f v"));
            Assert.Matches("-1, .*-0, ", await node.RunAsync($"XREADGROUP GROUP g c COUNT 2 CLAIM 9000000 STREAMS {key} >"));
        }

        Assert.Equal("9999999999999-3", await node.RunAsync("XADD s IDMP q later * f v"));
        Assert.Equal("9999999999999-4", await node.RunAsync("XADD s IDMP p wrong * f v"));
        Assert.Contains("idmp-maxsize, 100,", await node.RunAsync("XINFO STREAM s"));
    }

    [Fact]
    public async Task A_search_and_an_undo_keep_to_the_databases_that_the_console_has_checked()
    {
        using var node = await ArchivingNode.StartAsync();
        string since = await node.MomentAsync();
        await node.RunAsync("SET allowed 1", "SELECT 2", "SET secret 1");
        string[] options = ["--since", since, "--until", await node.MomentAsync(), "--keys", "*", "--database-count=2"];

        string undone = await node.ExpectAsync(0, "undo", options);
        var (_, found) = await ArchivingNode.TryAsync([.. node.Verb("find")[..4], .. options]);

        Assert.Equal("1 removed\n", undone);
        Assert.Equal((true, false), (found.Contains("allowed"), found.Contains("secret")));
        Assert.Equal("1", await node.RunAsync("SELECT 2", "GET secret"));
    }

    private static IEnumerable<string> Differences(Dictionary<string, string> one, Dictionary<string, string> other) =>
        one.Keys.Union(other.Keys).Where(item => one.GetValueOrDefault(item) != other.GetValueOrDefault(item));
}
