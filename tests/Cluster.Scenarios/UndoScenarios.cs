using System.Diagnostics;
using System.Globalization;
using Cluster.Buckets;
using Cluster.Buckets.Client;
using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Journal;
using Cluster.TestKit;
using MongoDB.Bson;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Brings documents and journals back from an encrypted archive, while another client writes.</summary>
[Trait("Tier", "3")]
public sealed class UndoScenarios(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] Ids = ["long", "compacted", "emptied", "only é snapshot"];

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("undo");
    private readonly CancellationTokenSource _end = new();
    private TestCluster _cluster = null!;
    private DocumentStore _shop = null!;
    private Task<int> _visits = null!;

    private DocumentCollection<Order> Orders => _shop.Collection<Order>();

    private string[] Source => ["restore", "--from", In("archive"), "--identity", In("identity")];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _end.CancelAsync();
        _shop?.Dispose();
        if (_cluster is not null) await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_dropped_collection_comes_back_although_the_verb_or_the_leader_is_killed_at_each_step()
    {
        await StartAsync(nodes: 3, shards: 1);
        await Orders.EnsureIndexAsync(order => new { order.Mail, order.Price }, unique: true);
        await Orders.InsertManyAsync(Enumerable.Range(0, 2100).Select(i => new Order(0, i == 0 ? "" : $"m{i}", i / 8m, Guid.NewGuid())));
        var past = await Orders.ToListAsync();
        string[] restore = [.. Source, "--time", Now(), "--bucket", "shop", "--collection", nameof(Order)];

        // The first transaction asks for the next id. Two have the documents, and the last has the rules of the index.
        (string, int)[] steps = [("/status", 2), ("/index", 1), ("/transaction", 2), ("/transaction", 3), ("/transaction", 4)];
        foreach (bool killsLeader in new[] { false, true })
        {
            foreach (var (text, times) in steps)
            {
                Assert.True(await Orders.DropAsync());
                await InterruptAsync(restore, node => node.HttpAddress.Port, text, times, killsLeader, async () =>
                    Assert.Subset(past.ToHashSet(), (await Orders.ToListAsync()).ToHashSet()));
                Assert.Equal(past, await Orders.ToListAsync());
                await Assert.ThrowsAsync<BucketException>(() => Orders.InsertAsync(new(0, "m8", 1, default)));
                await Assert.ThrowsAsync<BucketException>(() => _shop.Collection<Unnamed>(nameof(Order)).InsertAsync(new(0, 0)));
            }
        }

        await AssertVisitsAsync();
    }

    [Fact]
    public async Task A_dropped_collection_comes_back_with_its_index_on_an_expression_and_a_part()
    {
        await StartAsync(nodes: 1, shards: 1);
        await Orders.EnsureIndexAsync(order => order.Mail.ToLowerInvariant(), order => order.Price > 1.5m, unique: true);
        await Orders.InsertManyAsync([new(0, "Ada", 2, default), new(0, "ada", 1, default)]);
        string[] restore = [.. Source, "--time", Now(), "--bucket", "shop", "--collection", nameof(Order)];
        Assert.True(await Orders.DropAsync());
        await InterruptAsync(restore, node => node.HttpAddress.Port, "/index", 1, killsLeader: false, () => Task.CompletedTask);
        var refusal = await Assert.ThrowsAsync<BucketException>(() => Orders.InsertAsync(new(0, "ADA", 3, default)));
        Assert.Equal(BucketError.DuplicateKey, refusal.Error);
        Assert.False(await Orders.EnsureIndexAsync(order => order.Mail.ToLowerInvariant(), order => order.Price > 1.5m, unique: true));
        await AssertVisitsAsync();
    }

    [Fact]
    public async Task A_dropped_journal_comes_back_although_the_verb_or_the_leader_is_killed_at_each_step()
    {
        await StartAsync(nodes: 3, shards: 1);
        var past = await FillJournalAsync();
        string[] restore = [.. Source, "--time", Now(), "--journal", "diary"];
        foreach (bool killsLeader in new[] { false, true })
        {
            // The last begins the state that opens the journal.
            foreach (string text in new[] { "JOURNAL.CLAIM", "JOURNAL.IMPORT", "JOURNAL.SAVE", "\r\nv" })
            {
                await SucceedsAsync("journal", "drop", "diary", "--yes", "--at", $"{(await _cluster.LeaderAsync()).HttpAddress}");
                await InterruptAsync(restore, node => node.HttpAddress.Port - 1, text, 1, killsLeader, () => Task.CompletedTask);
                Assert.Equal(past, await DescribeAsync("diary"));
            }
        }

        await AssertVisitsAsync();
    }

    [Fact]
    public async Task A_restore_keeps_to_its_rules_on_several_shards_and_stores_only_its_object()
    {
        await StartAsync(nodes: 1, shards: 3);
        var node = _cluster.Nodes[0];
        using var older = BucketClient.Connect($"{node.HttpAddress}", "older");
        using var unrelated = BucketClient.Connect($"{node.HttpAddress}", "shop2");
        var stored = BsonDocument.Parse("""{"_id": "a", "long": NumberLong(1), "whole": 2.0, "at": ISODate("2026-01-31T12:00:00Z")}""");
        await older.SetExpiryAsync("ends", TimeSpan.FromHours(1));
        using (var first = new ClusterChannel(BucketAddresses.Parse($"{node.HttpAddress}", "older"), new()) { Mapping = 1 })
            await first.WriteAsync("transaction", new("commands", new BsonArray()), default);
        await older.InsertManyAsync<object>([stored, """{"_id": "b", "l": [{"x": 1}, {}]}"""]);
        await unrelated.InsertAsync(new BsonDocument("noise", System.Security.Cryptography.RandomNumberGenerator.GetBytes(8 << 20)));
        await Orders.EnsureIndexAsync(order => order.Mail, unique: true);
        await Orders.InsertManyAsync(new[] { "a", "b", "c", "d" }.Select(mail => new Order(0, mail, 1, default)));
        var journal = await FillJournalAsync();
        string[] at = ["archive", .. Source, "--time", Now()], into = [.. at, "--into", node.Endpoint];

        await Orders.Where(order => order.Id < 4).DeleteAllAsync();
        await Orders.ReplaceAsync(new(4, "a", 2, default));
        await Orders.InsertAsync(new(0, "b", 2, default));
        string text = await RunAsync(1, [.. into, "--bucket", "shop", "--collection", nameof(Order), "--only-missing"]);
        Assert.Matches("(?s)document 1 of Order: it was not .*document 2 of Order: it was not.*1 documents of Order .*; 1 differ", text);
        text = await RunAsync(1, [.. into, "--bucket", "shop", "--collection", nameof(Order), "--replace"]);
        Assert.Contains("document 2 of Order", text);
        Assert.Equal(["1a", "3c", "4d", "5b"], (await Orders.OrderBy(order => order.Id).ToListAsync()).Select(own => own.Id + own.Mail));

        await SucceedsAsync([.. into, "--bucket", "older", "--as", "copy"]);
        using var copy = BucketClient.Connect($"{node.HttpAddress}", "copy");
        Assert.Equal(stored.ToBson(), await copy.GetAsync<byte[]>("a"));
        Assert.Equal((await older.GetStatusAsync()).Indexes, (await copy.GetStatusAsync()).Indexes);
        Assert.Equal(["a"], await copy.DistinctAsync("_id", """{"l.x": null}""")); // as only the first mapping answers
        Assert.Contains("has no expiry", await SucceedsAsync([.. at, "--bucket", "older", "--to", In("older.db")]));
        await SucceedsAsync([.. at, "--bucket", "shop", "--to", In("shop.db")]);
        Assert.Contains("4", await SucceedsAsync("bucket", "count", In("shop.db"), "--collection", nameof(Order)));
        Assert.Contains("has no bucket", await RunAsync(2, [.. into, "--bucket", "sho"]));

        Assert.Contains("0 events and 0 snapshots were written", await SucceedsAsync([.. into, "--journal", "diary"]));
        Assert.Contains("has no journal", await RunAsync(2, [.. into, "--journal", "diar"]));
        string[] asCopy = ["--journal", "diary", "--as", "copy"];
        using (var relay = new TrippingRelay(node.HttpAddress.Port - 1, "JOURNAL.SAVE", 1))
        using (var verb = NodeProcess.Start(_log, [.. at, "--into", relay.Endpoint, .. asCopy, "--to", In("room")]))
        {
            await relay.Tripped.WaitAsync(Poll.Patience);
            Assert.InRange(await BytesInAsync(In("room")), 1 << 19, 2 << 20);
            await verb.KillAsync();
        }

        using (var relay = new TrippingRelay(node.HttpAddress.Port, "/transaction", 1))
        using (var verb = NodeProcess.Start(_log, [.. at, "--into", relay.Endpoint, "--bucket", "older", "--to", In("room2")]))
        {
            await relay.Tripped.WaitAsync(Poll.Patience);
            Assert.InRange(await BytesInAsync(In("room2")), 1, 1 << 19);
            await verb.KillAsync();
        }

        await Assert.ThrowsAnyAsync<Exception>(() => ListAsync("copy"));
        string[] later = ["archive", .. Source, "--time", Now(), "--into", node.Endpoint];
        Assert.Contains("is a copy of", await RunAsync(2, [.. later, .. asCopy]));
        Assert.Contains("dropped or migrated", await RunAsync(2, [.. later, "--journal", "copy", "--as", "other"]));
        Assert.Contains("its last offset is", await SucceedsAsync([.. into, .. asCopy]));
        Assert.Equal(journal, await DescribeAsync("copy"));
        await AssertVisitsAsync();
    }

    private static string Now() => $"{TimeProvider.System.GetUtcNow().UtcDateTime:yyyy-MM-ddTHH:mm:ss.ffffff}Z";

    /// <summary>Without zeros, in which a segment of the log ends. The verb has locked some of its files.</summary>
    private static async Task<long> BytesInAsync(string folder)
    {
        string[] count = ["-c", "find \"$0\" -type f -exec cat {} + | tr -d '\\000' | wc -c", folder];
        using var shell = Process.Start(new ProcessStartInfo("sh", count) { RedirectStandardOutput = true })!;
        return long.Parse(await shell.StandardOutput.ReadToEndAsync(), CultureInfo.InvariantCulture);
    }

    private string In(string name) => Path.Combine(_folder.Path, name);

    private async Task StartAsync(int nodes, int shards)
    {
        var identity = AgeIdentity.Generate();
        await File.WriteAllTextAsync(In("identity"), identity.ToSecretText() + "\n");
        _cluster = await TestCluster.StartAsync(nodes, $$"""
            cluster { shards = {{shards}}, balance-leaders-after = 0s }
            cluster.archive { url = "{{In("archive").Replace('\\', '/')}}", recipients = ["{{identity.Recipient}}"], rpo-target = 200ms }
            """);
        string addresses = string.Join(',', _cluster.Nodes.Select(node => node.HttpAddress));
        _shop = DocumentStore.Connect(addresses, "shop", new() { RetryFor = Poll.Patience });
        _visits = VisitAsync();
    }

    /// <summary>Writes another collection of the same bucket until the end. Returns the number of writes.</summary>
    private async Task<int> VisitAsync()
    {
        using var pace = new PeriodicTimer(Poll.Seldom);
        int count = 0;
        for (; !_end.IsCancellationRequested && await pace.WaitForNextTickAsync(); count++)
            await _shop.Collection<Visit>().InsertAsync(new(0));
        return count;
    }

    private async Task AssertVisitsAsync()
    {
        await _end.CancelAsync();
        Assert.InRange(await _visits, 1, int.MaxValue);
        Assert.Equal(await _visits, await _shop.Collection<Visit>().CountAsync());
    }

    private async Task<List<string>> FillJournalAsync()
    {
        await using var diary = new Diary(_cluster, "diary");
        string[] Texts(int count) => [.. Enumerable.Range(0, count).Select(i => $"event {i}")];
        await diary.WriteAsync(Ids[0], Texts(900), 40L, Texts(3));
        await diary.WriteAsync(Ids[1], Texts(5), Convert.ToHexString(Random.Shared.GetItems<byte>([0, 77, 200], 400_000)), 5L, Texts(2));
        await diary.WriteAsync(Ids[2], Texts(4), 4L);
        await diary.WriteAsync(Ids[3], "state");
        return await diary.DescribeAsync(Ids);
    }

    private async Task<List<string>> DescribeAsync(string journal)
    {
        await using var diary = new Diary(_cluster, journal);
        return await diary.DescribeAsync(Ids);
    }

    private async Task ListAsync(string journal)
    {
        await using var diary = new Diary(_cluster, journal);
        await diary.DescribeAsync();
    }

    /// <summary>Kills the verb or the leader when the verb has sent that text, and repeats the verb if it has not finished.</summary>
    /// <param name="check">Runs between the two.</param>
    private async Task InterruptAsync(
        string[] restore, Func<TestNode, int> portOf, string text, int times, bool killsLeader, Func<Task> check)
    {
        var leader = await _cluster.LeaderAsync();
        using var relay = new TrippingRelay(portOf(leader), text, times);
        using var verb = NodeProcess.Start(_log, ["archive", .. restore, "--into", relay.Endpoint]);
        var exit = verb.ExitCodeAsync();
        Assert.True(await Task.WhenAny(relay.Tripped, exit) == relay.Tripped, $"the verb has not sent {text}:\n{_log.Tail()}");
        if (killsLeader) await leader.KillAsync();
        else await verb.KillAsync();
        relay.Port = portOf(await _cluster.LeaderAsync());
        relay.Release();
        int code = await exit;
        output.WriteLine($"{(killsLeader ? "the leader" : "the verb")} was killed at {text.ReplaceLineEndings(" ")}: exit code {code}");
        await check();
        if (code != 0) await SucceedsAsync(["archive", .. restore, "--into", (await _cluster.LeaderAsync()).Endpoint]);
        if (killsLeader) leader.Start();
        await _cluster.WaitUntilHealthyAsync();
    }

    private Task<string> SucceedsAsync(params string[] arguments) => RunAsync(0, arguments);

    private async Task<string> RunAsync(int exitCode, string[] arguments)
    {
        using var process = NodeProcess.Start(_log, arguments);
        int code = await process.ExitCodeAsync();
        string text = string.Join('\n', process.Output.Concat(process.Errors));
        Assert.True(code == exitCode, $"exit code {code}: {text}");
        return text;
    }

    private sealed record Order(int Id, string Mail = "", decimal Price = 0, Guid Token = default);

    /// <summary>Only the rules of the index say that it loads with an empty mail.</summary>
    private sealed record Unnamed(int Id, decimal Price);

    private sealed record Visit(int Id);
}
