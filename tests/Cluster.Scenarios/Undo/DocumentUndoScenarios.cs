using System.Security.Cryptography;
using Cluster.Scenarios.Harness;
using MongoDB.Bson;
using Xunit;
using static Cluster.Scenarios.Undo.ArchivedNode;
using static Cluster.Scenarios.Undo.Shelf;

namespace Cluster.Scenarios.Undo;

[Trait("Tier", "2")]
public sealed class DocumentUndoScenarios(ArchivedNode node) : IClassFixture<ArchivedNode>, IDisposable
{
    private const string Drop = "{command: 'drop-collection'}", DeleteExpired = "{command: 'delete-expired'}";

    private readonly List<Shelf> _shelves = [];

    public void Dispose() => _shelves.ForEach(shelf => shelf.Dispose());

    /// <summary>Each seed has a collection. The later writes of an even seed keep to ids and keys of their own.</summary>
    [Fact]
    public async Task An_interrupted_undo_gives_the_run_without_the_mistake_except_for_its_listed_conflicts()
    {
        var runs = Enumerable.Range(0, 60).Select(seed => new SeededRun(seed, Open("seeded", $"s{seed}"))).ToList();
        await Task.WhenAll(runs.Select(run => run.BeginAsync()));
        string[] undo = [.. await UndoOfAsync(() => Task.WhenAll(runs.Select(run => run.MakeMistakeAsync()))), "--bucket", "seeded"];
        await Task.WhenAll(runs.Select(run => run.GoOnAsync()));

        long sequence = await SequenceAsync(runs[0].Shelf);
        var dry = await node.RunAsync([.. undo, "--dry-run"]);
        Assert.Equal(sequence, await SequenceAsync(runs[0].Shelf));
        await node.InterruptAsync(undo, node.Node.HttpAddress.Port, "ifVersion", times: 12);
        var real = await node.RunAsync(undo);

        real.Is(1, dry.Conflicts);
        foreach (var run in runs) await run.CheckAsync(real.Conflicts);
        Assert.All(["restored", "reverted", "removed", "unique index"], word => Assert.Contains(word, dry.Text));
    }

    /// <summary>Each write inserts or deletes one document, so the undo of one deletion must bring back exactly one.</summary>
    [Fact]
    public async Task An_undo_takes_back_one_write_of_a_shared_commit_and_keeps_the_others()
    {
        const int Writes = 200;
        var shelf = Open("shared", "Items");
        await shelf.RunAsync([.. Enumerable.Range(0, Writes).Select(id => Put(id, "v: 1"))]);
        string since = Now();
        await Task.WhenAll(Enumerable.Range(0, Writes).Select(id => shelf.RunAsync(id % 2 == 0 ? Delete(id) : Put(Writes + id, "v: 1"))));
        var before = await shelf.ReadAsync();
        List<(long Time, long Record, string Text)> commits = [];
        await Poll.UntilAsync("each write has a line", async () =>
            (commits = await node.FindCommitsAsync("shared", since)).Count == Writes ? null : $"{commits.Count} lines", Poll.ByProcess);

        var inner = commits.GroupBy(commit => commit.Record).SelectMany(record => record.Skip(1).SkipLast(1));
        string time = $"{inner.First(commit => commit.Text.Contains("deleted", StringComparison.Ordinal)).Time}";
        (await node.RunAsync("undo", "--since", time, "--until", time, "--bucket", "shared")).Is(0);
        var after = await shelf.ReadAsync();
        Assert.Empty(before.Keys.Except(after.Keys));
        Assert.InRange(Assert.Single(after.Keys.Except(before.Keys)), 0, Writes - 1);
    }

    [Fact]
    public async Task A_conflict_of_the_preview_stays_although_its_obstacle_has_gone()
    {
        var shelf = Open("previewed", "Items");
        await shelf.RunAsync(Index("k", unique: true), Put(1, "k: 1"), Put(2, "k: 2"));
        string[] undo = [.. await UndoOfAsync(() => shelf.RunAsync(Delete(1), Delete(2))), "--bucket", "previewed"];
        await shelf.RunAsync(Put(3, "k: 1"));
        (await node.RunAsync([.. undo, "--dry-run"])).Is(1, "conflict document 1 of Items", "restored document 2 of Items");
        await shelf.RunAsync(Delete(3));
        (await node.RunAsync([.. undo, node.Keeping("document 1 of Items")])).Is(1, "conflict document 1 of Items");
        Assert.Equal(2, Assert.Single((await shelf.ReadAsync()).Keys));
    }

    [Fact]
    public async Task An_undo_keeps_writes_that_the_bucket_has_forgotten_and_takes_back_indexes_and_expiry()
    {
        Shelf busy = Open("rules", "Busy"), added = Open("rules", "Added"), dropped = Open("rules", "Dropped"), own = Open("own", null);
        var hourAgo = new BsonDateTime(DateTime.UtcNow.AddHours(-1)).ToJson();
        await busy.RunAsync([Index("k", unique: true), .. Enumerable.Range(1, 3000).Select(id => Put(id, $"k: {id}"))]);
        await dropped.RunAsync(Put(1, "v: 1"));
        await own.RunAsync(Put(1, $"at: {hourAgo}"), Put(2, $"at: {hourAgo}"), Put(3, "v: 1"));
        var before = await own.ReadAsync();
        string[] undo = await UndoOfAsync(async () =>
        {
            await busy.RunAsync("{command: 'drop-index', fields: 'k'}", "{command: 'update', filter: {}, update: {$inc: {k: 1}}}");
            await busy.RunAsync(Index("k", unique: true), Index("v"));
            await added.RunAsync(Index("v"), Put(1, "v: 1"));
            await dropped.RunAsync(Delete(1));
            await own.RunAsync(Delete(3), "{command: 'set-expiry', field: 'at', seconds: 60}");
        });
        await busy.RunAsync(Put(3000, "k: 3001"), Put(2999, "k: -1"), Put(2999, "k: 3000"));
        await dropped.RunAsync(Drop);
        await own.RunAsync(DeleteExpired);

        // More changes than the bucket retains, in a transaction of several parts. A vacuum then replaces its log.
        await busy.RunAsync([.. Enumerable.Range(5000, 6000).Select(id => Put(id, $"noise: '{RandomNumberGenerator.GetHexString(900)}'"))]);
        await busy.RunAsync("{command: 'delete', filter: {_id: {$gte: 5000}}}");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (await http.PostAsync(new Uri(node.Node.HttpAddress, "/api/buckets/rules/vacuum"), null)).EnsureSuccessStatusCode();

        (await node.RunAsync([.. undo, "--bucket", "rules"]))
            .Is(1, "conflict document 2999 of Busy", "conflict document 3000 of Busy", "conflict document 1 of Dropped");
        Assert.Equal([.. Enumerable.Range(1, 2998), 3000, 3001], (await busy.ReadAsync()).Values.Select(one => one["k"].AsInt32));
        var status = (await busy.StatusAsync())!;
        Assert.Equal(["_id", "k"], status["indexes"].AsBsonArray.Select(index => index["fields"].AsString));
        Assert.Equal(new BsonArray { "Busy" }, status["collections"]);
        Assert.Equal(2, await added.InsertAsync("v: 2"));

        (await node.RunAsync([.. undo, "--bucket", "own"])).Is(0);
        Assert.Equal(before, await own.ReadAsync());
        await Task.WhenAll(CheckShortenedExpiryAsync(), CheckLengthenedExpiryAsync());
    }

    [Fact]
    public async Task A_deleted_bucket_returns_beside_newer_documents_and_a_restore_overwrites_none_unasked()
    {
        Shelf orders = Open("shop", "Order"), copy = Open("copy", "Order"), sessions = Open("sessions", null);
        await orders.RunAsync(Index("who", unique: true));
        foreach (string who in new[] { "a", "b", "c", "d" }) await orders.InsertAsync($"who: '{who}'");
        await orders.RunAsync(Delete(4));
        var ends = DateTime.UtcNow.AddSeconds(3);
        string date = $"at: {new BsonDateTime(ends).ToJson()}";
        await sessions.RunAsync("{command: 'set-expiry', field: 'at', seconds: 0}", Put(1, date), Put(2, "v: 1"));
        string[] restore = ["restore", "--time", Now(), "--bucket"];
        string[] undo = await UndoOfAsync(() => Task.WhenAll(orders.DeleteBucketAsync(), sessions.DeleteBucketAsync()));
        Assert.Equal(5, await orders.InsertAsync("who: 'x'"));
        await orders.RunAsync(Put(2, "who: 'y'"));

        long sequence = await SequenceAsync(orders);
        (await node.RunAsync([.. restore, "shop"])).Is(1, "different document 2 of Order");
        (await node.RunAsync([.. restore, "shop", "--as", "copy", "--dry-run"]))
            .Is(0, "missing document 1 of Order", "missing document 2 of Order", "missing document 3 of Order");
        Assert.Equal((sequence, null), (await SequenceAsync(orders), await copy.StatusAsync()));

        // The application takes an id between the comparison and the write.
        string text = await node.InterruptAsync([.. restore, "shop", "--as", "copy"], node.Node.HttpAddress.Port, "retire-ids", 1,
            () => copy.RunAsync(Put(3, "who: 'z'")));
        Assert.Matches("(?s)document 3 of Order.*during the restore.*2 documents of Order were written", text);
        Assert.Equal(("a b z", 5), (await WhoAsync(copy), await copy.InsertAsync("who: 'e'")));

        (await node.RunAsync([.. undo, "--bucket", "shop"])).Is(1, "conflict document 2 of Order");
        Assert.Equal("a y c x", await WhoAsync(orders));
        Assert.Null(await orders.TryAsync(Put(9, "who: 'a'")));
        (await node.RunAsync([.. restore, "shop", "--replace"])).Is(0);
        Assert.Equal("a b c x", await WhoAsync(orders));

        await Poll.UntilAsync("the session has expired", () => Task.FromResult(DateTime.UtcNow > ends ? null : "not yet"));
        await sessions.RunAsync(Put(3, date));
        (await node.RunAsync([.. restore, "sessions", "--dry-run"]))
            .Is(1, "different expiry of at", "expired document 1", "missing document 2");
        (await node.RunAsync([.. restore, "sessions", "--only-missing"])).Is(0, "different expiry of at");
        Assert.Equal([2, 3], (await sessions.ReadAsync()).Keys);
        await CheckRestoreUnderOtherIndexesAsync();
    }

    private static async Task<long> SequenceAsync(Shelf shelf) => (await shelf.StatusAsync())!["sequence"].ToInt64();

    private static async Task<string> WhoAsync(Shelf shelf) => string.Join(' ', (await shelf.ReadAsync()).Values.Select(one => one["who"]));

    private static string Expiry(int seconds) => $"{{command: 'set-expiry', field: 'at', seconds: {seconds}}}";

    private static string Dated(int id, int hoursAgo) => Put(id, $"at: {new BsonDateTime(DateTime.UtcNow.AddHours(-hoursAgo)).ToJson()}");

    /// <summary>Document 1 is written again, 2 is new, 3 would have expired anyway, and the application deletes 4 and 5.</summary>
    private async Task CheckShortenedExpiryAsync()
    {
        var shelf = Open("shortened", null);
        await shelf.RunAsync(Expiry(86400), Dated(1, hoursAgo: 0));
        string[] undo = [.. await UndoOfAsync(() => shelf.RunAsync(Expiry(1800))), "--bucket", "shortened"];
        await shelf.RunAsync(Dated(1, hoursAgo: 1), Dated(2, hoursAgo: 1), Dated(3, hoursAgo: 30), Dated(4, hoursAgo: 0));
        await shelf.RunAsync(Delete(4), DeleteExpired);

        // The expiry deletes one more after the undo has read the archive. Its second request for the status comes after that.
        string text = await node.InterruptAsync(undo, node.Node.HttpAddress.Port, "/status", times: 2, async () =>
        {
            await shelf.RunAsync(Dated(6, hoursAgo: 1));
            await shelf.RunAsync(DeleteExpired);
        });
        Assert.Contains("run the undo again", text);
        Assert.Equal([1, 2], (await shelf.ReadAsync()).Keys);
        await shelf.RunAsync(Dated(5, hoursAgo: 1));
        await shelf.RunAsync(Delete(5));
        (await node.RunAsync(undo)).Is(0);
        Assert.Equal([1, 2, 6], (await shelf.ReadAsync()).Keys);
    }

    private async Task CheckLengthenedExpiryAsync()
    {
        var shelf = Open("lengthened", null);
        await shelf.RunAsync(Expiry(1800));
        string[] undo = [.. await UndoOfAsync(() => shelf.RunAsync(Expiry(86400), Dated(1, hoursAgo: 1))), "--bucket", "lengthened"];
        await shelf.RunAsync(Dated(2, hoursAgo: 1), Dated(3, hoursAgo: 0));
        (await node.RunAsync(undo)).Is(1, "conflict index at");
        Assert.Equal([2, 3], (await shelf.ReadAsync()).Keys);

        await shelf.RunAsync(Delete(2));
        (await node.RunAsync(undo)).Is(0);
        Assert.Equal(1800, (await shelf.StatusAsync())!["indexes"][1]["expireAfterSeconds"].ToInt32());
    }

    private async Task CheckRestoreUnderOtherIndexesAsync()
    {
        var shelf = Open("options", null);
        await shelf.RunAsync(Expiry(86400), Index("k", unique: true), Dated(1, hoursAgo: 1));
        var indexes = (await shelf.StatusAsync())!["indexes"];
        string[] restore = ["restore", "--time", Now(), "--bucket", "options"];
        await shelf.RunAsync(Expiry(60), "{command: 'drop-index', fields: 'k'}", Index("k"), DeleteExpired);

        (await node.RunAsync(restore)).Is(1, "different index at", "different index k", "different document 1");
        (await node.RunAsync([.. restore, "--replace"])).Is(0);
        Assert.Equal([1], (await shelf.ReadAsync()).Keys);
        Assert.Equal(indexes, (await shelf.StatusAsync())!["indexes"]);
    }

    private Shelf Open(string bucket, string? collection)
    {
        _shelves.Add(new($"{node.Node.HttpAddress}", bucket, collection));
        return _shelves[^1];
    }

    /// <summary>Documents with a unique key k, and a value v that is often equal.</summary>
    private sealed class SeededRun(int seed, Shelf shelf)
    {
        private readonly Random _random = new(seed);
        private readonly HashSet<int> _writtenLater = [];
        private SortedDictionary<int, BsonDocument> _before = [], _after = [], _present = [];

        public Shelf Shelf => shelf;

        private bool IsIndependent => seed % 2 == 0;

        public async Task BeginAsync()
        {
            await shelf.RunAsync(Index("k", unique: true));
            for (int i = 0; i < 14; i++) await WriteAsync(from: 0);
            _before = await shelf.ReadAsync();
        }

        public async Task MakeMistakeAsync()
        {
            if (seed % 5 == 0) await shelf.RunAsync(Drop);
            for (int i = _random.Next(1, 7); i > 0; i--) await (_random.Next(3) == 0 ? SwapAsync() : WriteAsync(from: 0));
            _after = await shelf.ReadAsync();
        }

        public async Task GoOnAsync()
        {
            await shelf.TryAsync(Index("k", unique: true));
            for (int i = 0; i < 6; i++) _writtenLater.UnionWith(await WriteAsync(from: IsIndependent ? 100 : 0));
            _present = await shelf.ReadAsync();
        }

        public async Task CheckAsync(string[] conflicts)
        {
            var result = await shelf.ReadAsync();
            foreach (int id in _before.Keys.Union(_after.Keys).Union(_present.Keys).Union(result.Keys))
            {
                string item = $"conflict document {id} of {shelf.Name}";
                BsonDocument? before = _before.GetValueOrDefault(id), present = _present.GetValueOrDefault(id);
                bool isListed = conflicts.Contains(item), isTouched = before != _after.GetValueOrDefault(id) && before != present;
                Assert.True(result.GetValueOrDefault(id) == (isListed || _writtenLater.Contains(id) ? present : before), item);
                bool isKeyTaken = before is not null && result.Any(other => other.Key != id && other.Value["k"] == before["k"]);
                Assert.True(isListed == (isTouched && (_writtenLater.Contains(id) || isKeyTaken)), item);
                Assert.False(isListed && IsIndependent, item);
            }

            bool isUnique = (await shelf.StatusAsync())!["indexes"].AsBsonArray.Count == 2;
            Assert.True(isUnique || (!IsIndependent && conflicts.Contains($"conflict index k of {shelf.Name}")), shelf.Name);
        }

        /// <summary>Returns the ids that it has written. Some writes repeat what is stored.</summary>
        private async Task<int[]> WriteAsync(int from)
        {
            int id = from + _random.Next(10), kind = _random.Next(6);
            if (kind == 0) return (await shelf.RunAsync(Delete(id)))[0]["deleted"] == 1 ? [id] : [];
            if (kind > 2) return await shelf.TryAsync(Put(id, $"k: {from + _random.Next(14)}, v: {_random.Next(2)}")) is null ? [] : [id];
            string set = $"{{command: 'update', filter: {{_id: {id}}}, update: {{$set: {{v: {_random.Next(2)}}}}}}}";
            return (await shelf.RunAsync(set))[0]["matched"] == 1 ? [id] : [];
        }

        private async Task SwapAsync()
        {
            var documents = (await shelf.ReadAsync()).ToArray();
            _random.Shuffle(documents);
            var ring = documents.Take(_random.Next(2, 4)).ToList();
            var moved = ring.Select((one, i) => Put(one.Key, $"k: {ring[(i + 1) % ring.Count].Value["k"]}, v: 0"));
            await shelf.RunAsync([.. ring.Select(one => Delete(one.Key)), .. moved]);
        }
    }
}
