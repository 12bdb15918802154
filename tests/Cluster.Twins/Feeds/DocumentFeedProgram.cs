using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Twins.Documents;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;

namespace Cluster.Twins.Feeds;

/// <summary>Random writes, several at once, on two collections. The feeds of both and of one are replayed, and must end up equal.</summary>
internal static class DocumentFeedProgram
{
    private const int Rounds = 5, StepsPerRound = 12, Ids = 12, Writers = 4;

    private static readonly string[] Names = ["red", "blue"];

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        await using var store = DocumentStore.Connect(
            run.Servers.HttpFrom(run.Seed), run.Name,
            new() { User = Servers.User, Password = Servers.Password, Handler = run.Servers.Http() });
        var collections = Array.ConvertAll(Names, name => store.Collection<Item>(name));
        Mirror whole = new(), part = new();
        await using var ofWhole = new Consumer(run, "all", FeedSource.Bucket(run.Name), whole.Apply);
        await using var ofPart = new Consumer(run, "one", FeedSource.Bucket(run.Name, Names[0]), part.Apply);
        await ofPart.CatchUpAsync();
        for (int round = 1; round <= Rounds; round++)
        {
            for (int step = 0; step < StepsPerRound; step++)
                await Task.WhenAll([.. Enumerable.Range(0, Writers).Select(_ => Outcome.OfWriteAsync(Next(random, store, collections)))]);
            await ofWhole.CatchUpAsync();
            await ofPart.CatchUpAsync();
            string[] stored = await Task.WhenAll(collections.Select(DumpAsync));

            // The order of concurrent writes differs from run to run, so only the verdict is the step's result.
            if (!Compare($"round {round}, both", string.Concat(stored), whole) || !Compare($"round {round}, one", stored[0], part)) return;
        }

        run.Compare("the copies", "start start", string.Join(' ', ofWhole.Copies.Concat(ofPart.Copies)));

        bool Compare(string text, string stored, Mirror mirror) =>
            run.Compare(text, "equal", mirror.Dump() == stored ? "equal" : "different");
    }

    private static Func<Task> Next(Random random, DocumentStore store, DocumentCollection<Item>[] collections)
    {
        var (items, other, id) = (random.Pick(collections), random.Pick(collections), random.Next(1, Ids));
        var item = new Item { Id = id, Count = random.Next(20), Text = new('é', random.OneIn(10) ? 100_000 : random.Next(3)) };
        return random.Next(20) switch
        {
            < 5 => () => items.InsertAsync(item),
            < 9 => () => items.UpsertAsync(item),
            < 11 => () => items.DeleteAsync(id),
            < 14 => () => items.Where(own => own.Id > id).UpdateAllAsync(update => update.Increment(own => own.Count, 1)),
            14 => () => items.Where(own => own.Id < id / 2).DeleteAllAsync(),

            // Its insert often fails, which takes the upsert back.
            < 18 => () => store.CreateBatch().Upsert(items, item).Insert(other, new Item { Id = Ids - id }).CommitAsync(),
            18 => () => items.EnsureIndexAsync(own => own.Count, unique: true),
            _ => () => items.DropAsync(),
        };
    }

    private static async Task<string> DumpAsync(DocumentCollection<Item> items)
    {
        string dump = "";
        for (int id = 1; id < Ids; id++)
            if (await items.GetRawAsync(id) is { } found) dump += $"{items.Name} {found.Document.ToJson()}\n";
        return dump;
    }

    /// <summary>An update or delete must find exactly the old document that it names.</summary>
    private sealed class Mirror
    {
        private readonly Dictionary<(string Collection, int Id), byte[]> _documents = [];

        public void Apply(FeedChange change)
        {
            var flushed = _documents.Keys.Where(key => change.Operation == "flush" && key.Collection == (change.Table ?? key.Collection));
            foreach (var key in flushed) _documents.Remove(key);
            if (!change.OldDocument.IsEmpty
                && !(_documents.Remove(KeyOf(change.OldDocument), out byte[]? old) && change.OldDocument.Span.SequenceEqual(old)))
                throw new InvalidOperationException($"the mirror lacks the old document of: {change}");
            if (!change.NewDocument.IsEmpty) _documents.Add(KeyOf(change.NewDocument), change.NewDocument.ToArray());

            (string, int) KeyOf(ReadOnlyMemory<byte> bson) => (change.Table!, Decode(bson.ToArray())["_id"].ToInt32());
        }

        public string Dump() => string.Concat(_documents.OrderBy(one => (Array.IndexOf(Names, one.Key.Collection), one.Key.Id))
            .Select(one => $"{one.Key.Collection} {Decode(one.Value).ToJson()}\n"));

        private static BsonDocument Decode(byte[] bson) => BsonSerializer.Deserialize<BsonDocument>(bson);
    }

    private sealed class Item
    {
        public int Id { get; set; }

        public long Count { get; set; }

        public string Text { get; set; } = "";
    }
}
