using System.Collections;
using System.Linq.Expressions;
using Cluster.Buckets;
using LiteDB;
using Ours = Cluster.Buckets.DocumentCollection<Member>;
using Theirs = LiteDB.ILiteCollection<Member>;

/// <summary>Each task begins with the same four members of a club, in a new file of each store.</summary>
internal static class EverydayTasks
{
    private static readonly DateTime Today = DateTime.Today, Exact = Today.AddTicks(12_345_678);

    private static readonly List<int> Ages = [12, 41];

    private static readonly Job[] Jobs =
    [
        new("insert sets an int id", (_, c) => Given(new Member(), m => c.Insert(m)).Id,
            async (_, c) => (await GivenAsync(new Member(), m => c.InsertAsync(m))).Id),
        new("insert sets a Guid id", (d, _) => Given(new Ticket(), t => d.GetCollection<Ticket>().Insert(t)).Id != Guid.Empty,
            async (s, _) => (await GivenAsync(new Ticket(), t => s.Collection<Ticket>().InsertAsync(t))).Id != Guid.Empty),
        new("an id named after its class", (d, _) => Given(new Boat(), b => d.GetCollection<Boat>().Insert(b)).BoatId,
            async (s, _) => (await GivenAsync(new Boat(), b => s.Collection<Boat>().InsertAsync(b))).BoatId),
        new("insert a taken id", (_, c) => c.Insert(new Member { Id = 1 }), (_, c) => Then(c.InsertAsync(new() { Id = 1 }), c)),
        new("get by id", (_, c) => c.FindById(2), async (_, c) => await c.GetAsync(2)),
        new("get a missing id", (_, c) => c.FindById(9), async (_, c) => await c.GetAsync(9)),
        new("save an object", (_, c) => Then(c.Update(new Member { Id = 2, Name = "Kay" }), c),
            (_, c) => Then(c.ReplaceAsync(new() { Id = 2, Name = "Kay" }), c)),
        new("save a missing object", (_, c) => c.Update(new Member { Id = 9 }), (_, c) => Then(c.ReplaceAsync(new() { Id = 9 }), c)),
        new("upsert a new object", (_, c) => Then(c.Upsert(new Member { Name = "Eli" }), c),
            (_, c) => Then(c.UpsertAsync(new() { Name = "Eli" }), c)),
        new("update many", (_, c) => Then(c.UpdateMany(m => new Member { Age = m.Age + 1 }, m => m.IsActive), c),
            (_, c) => Then(c.Where(m => m.IsActive).UpdateAllAsync(u => u.Increment(m => m.Age, 1)), c)),
        new("delete by id", (_, c) => Then(c.Delete(1), c), (_, c) => Then(c.DeleteAsync(1), c)),
        new("delete many", (_, c) => c.DeleteMany(m => m.Age < 40), async (_, c) => await c.Where(m => m.Age < 40).DeleteAllAsync()),
        Filter("a range", m => m.Age >= 30 && m.Age <= 50),
        Filter("a flag", m => !m.IsActive),
        Filter("a prefix", m => m.Name!.StartsWith("Ka")),
        Filter("a part of a text", m => m.Name!.Contains("im")),
        Filter("a text in another case", m => m.Name == "kim"),
        Filter("a text in lower case", m => m.Name!.ToLower() == "kim"),
        Filter("one of several values", m => Ages.Contains(m.Age)),
        Filter("a nested member", m => m.Home.City == "Oslo"),
        Filter("an element of a list", m => m.Badges.Contains("boat")),
        Filter("the size of a list", m => m.Badges.Count > 1),
        Filter("an enum", m => m.Role == Role.Coach),
        Filter("today", m => m.Joined.Date == Today),
        Filter("the year of a date", m => m.Joined.Year < 2020),
        new("sort and page", (_, c) => c.Query().OrderByDescending(m => m.Age).Skip(1).Limit(2).ToList(),
            async (_, c) => await c.OrderByDescending(m => m.Age).Skip(1).Take(2).ToListAsync()),
        new("sort names of mixed case", (_, c) => c.Query().OrderBy(m => m.Name).ToList(),
            async (_, c) => await c.OrderBy(m => m.Name).ToListAsync()),
        new("select some members", (_, c) => c.Query().Select(m => m.Name).ToList(),
            async (_, c) => await c.AsAsyncEnumerable().Select(m => m.Name).ToListAsync()),
        new("count", (_, c) => c.Count(m => m.IsActive), async (_, c) => await c.Where(m => m.IsActive).CountAsync()),
        new("exists", (_, c) => c.Exists(m => m.Age > 60), async (_, c) => await c.Where(m => m.Age > 60).AnyAsync()),
        new("the highest value", (_, c) => c.Max(m => m.Age),
            async (_, c) => (await c.OrderByDescending(m => m.Age).FirstOrDefaultAsync())!.Age),
        new("build an index twice", (_, c) => (c.EnsureIndex(m => m.Age), c.EnsureIndex(m => m.Age)),
            async (_, c) => (await c.EnsureIndexAsync(m => m.Age), await c.EnsureIndexAsync(m => m.Age))),
        new("break a unique index", (_, c) => (c.EnsureIndex(m => m.Name, unique: true), c.Insert(new Member { Name = "Kim" })),
            async (_, c) => (await c.EnsureIndexAsync(m => m.Name, unique: true), await Then(c.InsertAsync(new() { Name = "Kim" }), c))),
        new("a unique index on nulls", (_, c) => c.EnsureIndex(m => m.Mail, unique: true),
            async (_, c) => await c.EnsureIndexAsync(m => m.Mail, unique: true)),
        new("load a local date", (_, c) => $"{c.FindById(1).Joined:O}", async (_, c) => $"{(await c.GetAsync(1))!.Joined:O}"),
        Reload("load a date with all its ticks", new() { Joined = Exact }, m => m.Joined == Exact),
        Reload("load a UTC date", new() { Joined = DateTime.UnixEpoch }, m => m.Joined.Kind),
        Reload("load a text with spaces around it", new() { Name = " a " }, m => $"[{m.Name}]"),
        Reload("load an empty text", new() { Name = "" }, m => $"[{m.Name ?? "null"}]"),
        Reload("load a dictionary", new() { Scores = { ["row"] = 7 } }, m => m.Scores["row"]),
        new("read with a changed class", (d, _) => d.GetCollection<Slim>("Member").FindById(1).Level,
            async (s, _) => (await s.Collection<Slim>("Member").GetAsync(1))!.Level),
        new("filter by an added member", (d, _) => d.GetCollection<Slim>("Member").Count(m => m.Level == 2),
            async (s, _) => await s.Collection<Slim>("Member").Where(m => m.Level == 2).CountAsync()),
        new("a transaction over two collections",
            (d, c) => Then((d.BeginTrans(), c.Delete(1), d.GetCollection<Boat>().Insert(new Boat()), d.Commit()), c),
            (s, c) => Then(s.CreateBatch().Delete(c, 1).Insert(s.Collection<Boat>(), new Boat()).CommitAsync(), c)),
        new("list the collections", (d, _) => d.GetCollectionNames(), async (s, _) => await s.ListCollectionsAsync()),
        new("drop a collection", (d, c) => Then(d.DropCollection("Member"), c), (_, c) => Then(c.DropAsync(), c)),
        new("rename a collection", (d, _) => d.RenameCollection("Member", "People"), Ours: null),
        new("include a referenced object", (d, _) => Included(d), Ours: null),
        new("store a file", (d, _) => d.FileStorage.Upload("logo", "logo.png", new MemoryStream([1, 2])).Length, Ours: null),
    ];

    public static async Task RunAsync(string folder)
    {
        int same = 0;
        Console.WriteLine("| task | LiteDB | here |\n|---|---|---|");
        foreach (var (number, job) in Jobs.Index())
        {
            using var database = new LiteDatabase(Path.Combine(folder, $"theirs-{number}"));
            using var store = DocumentStore.Open(Path.Combine(folder, $"ours-{number}"));
            database.GetCollection<Member>().Insert(Members());
            await store.Collection<Member>().InsertManyAsync(Members());
            string theirs = await ShowAsync(() => Task.FromResult(job.Theirs(database, database.GetCollection<Member>())));
            string ours = job.Ours is null ? "no such call" : await ShowAsync(() => job.Ours(store, store.Collection<Member>()));
            if (ours == theirs) same++;
            Console.WriteLine($"| {job.Name} | {theirs} | {(ours == theirs ? "the same" : ours)} |");
        }

        Console.WriteLine($"\n{same} of {Jobs.Length} give LiteDB's result.");
    }

    private static Member[] Members() =>
    [
        new() { Name = "Kim", Age = 36, IsActive = true, Joined = Today, Badges = ["aid", "boat"], Home = new() { City = "Oslo" } },
        new() { Name = "Kai", Age = 12, IsActive = true, Joined = new(2019, 6, 1, 12, 0, 0) },
        new() { Name = "Uma", Age = 41, Joined = new(2021, 6, 1, 12, 0, 0), Role = Role.Coach, Badges = ["boat"] },
        new() { Name = "de Vries", Age = 67, Joined = new(2005, 6, 1, 12, 0, 0) },
    ];

    private static Job Filter(string name, Expression<Func<Member, bool>> filter) => new(
        $"find by {name}", (_, c) => c.Find(filter).OrderBy(m => m.Id).ToList(),
        async (_, c) => await c.Where(filter).OrderBy(m => m.Id).ToListAsync());

    private static Job Reload(string name, Member member, Func<Member, object> show) => new(
        name, (_, c) => show(c.FindById(c.Insert(member with { Id = 7 }))),
        async (_, c) => show((await c.GetAsync((await GivenAsync(member with { Id = 7 }, m => c.InsertAsync(m))).Id))!));

    private static string? Included(LiteDatabase database)
    {
        var trips = database.GetCollection<Trip>();
        trips.Insert(new Trip { Leader = new() { Id = 1 } });
        return trips.Include(trip => trip.Leader).FindById(1).Leader!.Name;
    }

    private static T Given<T>(T value, Action<T> insert)
    {
        insert(value);
        return value;
    }

    private static async Task<T> GivenAsync<T>(T value, Func<T, Task> insert)
    {
        await insert(value);
        return value;
    }

    /// <summary>What the collection has after a write.</summary>
    private static List<Member> Then(object written, Theirs members) => [.. members.FindAll()];

    private static async Task<object?> Then(Task writing, Ours members)
    {
        await writing;
        return await members.ToListAsync();
    }

    private static async Task<string> ShowAsync(Func<Task<object?>> run)
    {
        try
        {
            return Show(await run());
        }
        catch (Exception e) when (e is LiteException or BucketException)
        {
            return "refused";
        }
    }

    private static string Show(object? result) => result switch
    {
        Member member => $"{member.Id} {member.Name} {member.Age}",
        IEnumerable items and not string => $"[{string.Join(", ", items.Cast<object?>().Select(Show))}]",
        _ => $"{result ?? "null"}",
    };

    private sealed record Job(string Name, Func<LiteDatabase, Theirs, object?> Theirs, Func<DocumentStore, Ours, Task<object?>>? Ours);
}
