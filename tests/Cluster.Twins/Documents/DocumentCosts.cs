using Cluster.Buckets;
using Cluster.Twins.Costs;

namespace Cluster.Twins.Documents;

/// <summary>Calls that an index serves. A node's cache would hold all pages, so a file without a cache shows the reads.</summary>
internal static class DocumentCosts
{
    private const int Documents = 300;
    private const int Calls = 40;

    private static readonly (string Name, Func<DocumentCollection<Note>, int, Task> Call)[] Bounded =
    [
        ("Get", (notes, n) => notes.GetAsync(n)),
        ("Insert", (notes, n) => notes.InsertAsync(NoteOf(-n))),
        ("Upsert", (notes, n) => notes.UpsertAsync(NoteOf(n) with { Id = n })),
        ("Delete", (notes, n) => notes.DeleteAsync(n)),
        ("Where ==", (notes, n) => notes.Where(x => x.Number == n).ToListAsync()),
        ("Where Contains", (notes, n) => notes.Where(x => new[] { n, n + 7 }.Contains(x.Number)).ToListAsync()),
        ("Where ||", (notes, n) => notes.Where(x => x.Number == n || x.Id == n + 7).ToListAsync()),
        ("Where StartsWith", (notes, n) => notes.Where(x => x.Title.StartsWith(n + "/")).ToListAsync()),
        ("Where Any", (notes, n) => notes.Where(x => x.Group == n % 5).AnyAsync()),
        ("Count of a range", (notes, n) => notes.Where(x => x.Number > n && x.Number < n + 20).CountAsync()),
        ("the first by a key", (notes, n) => notes.OrderByDescending(x => x.Number).Take(10).ToListAsync()),
        ("the first by a key with ties", (notes, n) => notes.OrderByDescending(x => x.Group).Skip(n % 20).Take(10).ToListAsync()),
        ("the first of a group", (notes, n) => notes.Where(x => x.Group == n % 5).OrderBy(x => x.Number).Take(10).ToListAsync()),
        ("the page after a key", (notes, n) => notes.Where(x => x.Number > n).OrderBy(x => x.Number).Take(10).ToListAsync()),
        ("Distinct", (notes, n) => notes.DistinctAsync(x => x.Group)),
        ("UpdateAll", (notes, n) => notes.Where(x => x.Number == n).UpdateAllAsync(update => update.Increment(x => x.Views, 1))),
        ("UpdateFirst", (notes, n) => notes.OrderBy(x => x.Number).UpdateFirstAsync(update => update.Set(x => x.Views, n))),
        ("EnsureIndex again", (notes, n) => notes.EnsureIndexAsync(x => x.Number)),
        ("GetChangeCursor", (notes, n) => notes.GetChangeCursorAsync()),
    ];

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        using var meter = new Meter(run, isInProcess: Stores.IsFile(run));
        using var stores = new Stores(run, "costs", meter.Servers, new() { CacheBytes = 0 });
        var small = await FillAsync(stores.First.Collection<Note>("small"), Documents);
        var large = await FillAsync(stores.First.Collection<Note>("large"), Meter.Factor * Documents);
        if (Stores.IsFile(run)) await meter.ProveAsync("a scan of a collection", () => large.Where(x => x.Views < 0).CountAsync());
        for (int number = 0; number < Calls; number++)
        {
            var ((name, call), n) = (random.Pick(Bounded), random.Next(1, Documents));
            await meter.CompareAsync($"{stores.Place}: {name} with {n}", small, large, notes => call(notes, n));
        }
    }

    private static Note NoteOf(int n) => new(0, n, Math.Abs(n) % 5, $"{n}/title", Convert.ToHexString(RandomBytes(n)), 0);

    private static byte[] RandomBytes(int seed)
    {
        byte[] bytes = new byte[400];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }

    private static async Task<DocumentCollection<Note>> FillAsync(DocumentCollection<Note> notes, int count)
    {
        await notes.DropAsync();
        await notes.EnsureIndexAsync(x => x.Number);
        await notes.EnsureIndexAsync(x => x.Title);
        await notes.EnsureIndexAsync(x => new { x.Group, x.Number });
        await notes.InsertManyAsync(Enumerable.Range(1, count).Select(NoteOf));
        return notes;
    }

    private sealed record Note(int Id, int Number, int Group, string Title, string Text, int Views);
}
