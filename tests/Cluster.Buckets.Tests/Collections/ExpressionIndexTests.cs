using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Cluster.Buckets.Computations;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Indexes on an expression, and on a part of a collection.</summary>
public sealed class ExpressionIndexTests : StoreTest
{
    private static readonly DateTime Start = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private DocumentCollection<User> Users => Store.Collection<User>();

    [Fact]
    public async Task A_unique_index_on_an_expression_refuses_every_write_of_an_equal_result()
    {
        await Users.InsertManyAsync([new(1, "Ada@x"), new(2, "bo@x"), new(3, null), new(4, null)]);
        Assert.True(await Users.EnsureIndexAsync(u => u.Mail!.ToLowerInvariant(), unique: true));
        Assert.False(await Users.EnsureIndexAsync(other => other.Mail!.ToLowerInvariant(), unique: true));
        var refusal = await FailsAsync(BucketError.DuplicateKey, () => Users.InsertAsync(new(5, "ADA@x")));
        Assert.Contains("x.Mail.ToLowerInvariant()", refusal.Message);
        Assert.Contains("ada@x", refusal.Message);
        await FailsAsync(BucketError.DuplicateKey, () => Users.ReplaceAsync(new(2, "ada@X")));
        await FailsAsync(BucketError.DuplicateKey, () => Users.Where(u => u.Id == 3).UpdateAllAsync(s => s.Set(u => u.Mail, "BO@x")));
        await Users.ReplaceAsync(new(1, "ADA@X"));
        File.Vacuum();
        File.Verify();
        Assert.True(await Users.DropIndexAsync(u => u.Mail!.ToLowerInvariant()));
        await Users.InsertAsync(new(5, "ada@x"));
        await FailsAsync(BucketError.DuplicateKey, () => Users.EnsureIndexAsync(u => u.Mail!.ToLowerInvariant(), unique: true));
    }

    [Fact]
    public async Task An_index_on_an_expression_serves_its_comparisons_and_its_order()
    {
        await Users.InsertManyAsync(Enumerable.Range(1, 100).Select(i => new User(i, $"U{i}", Age: i, Joined: Start.AddHours(12 * i))));
        await Users.EnsureIndexAsync(u => u.Mail!.ToLowerInvariant());
        await Users.EnsureIndexAsync(u => new { u.Deleted, Twice = u.Age * 2 });
        await Users.EnsureIndexAsync(u => u.Joined.Date);
        string[] some = ["u7", "u9", "U8"];
        await AssertReadsAsync(2, Users.Where(u => u.Joined.Date == Start.AddDays(3)), 6, 7);
        await AssertReadsAsync(1, Users.Where(u => u.Mail!.ToLowerInvariant() == "u7"), 7);
        await AssertReadsAsync(2, Users.Where(u => some.Contains(u.Mail!.ToLowerInvariant())), 7, 9);
        await AssertReadsAsync(2, Users.Where(u => u.Mail!.ToLowerInvariant().StartsWith("u10")), 10, 100);
        await AssertReadsAsync(3, Users.Where(u => !u.Deleted && 10 < u.Age * 2 && u.Age * 2 <= 14), 6, 7);
        await AssertReadsAsync(2, Users.OrderByDescending(u => u.Mail!.ToLowerInvariant()).Take(2), 99, 98);
        await AssertReadsAsync(100, Users.Where(u => u.Mail!.ToUpper() == "U7"), 7);
    }

    [Fact]
    public async Task An_index_on_a_part_serves_only_the_queries_that_repeat_its_condition()
    {
        await Users.InsertManyAsync(Enumerable.Range(1, 100).Select(i => new User(i, "a", Deleted: i > 10, Age: i % 5)));
        await Users.EnsureIndexAsync(u => u.Age, where: u => !u.Deleted);
        await AssertReadsAsync(2, Users.Where(u => u.Age == 2).Where(u => !u.Deleted), 2, 7);
        await AssertReadsAsync(3, Users.Where(u => !u.Deleted && u.Mail == "a").OrderBy(u => u.Age).Take(3), 5, 10, 1);
        Assert.Equal(20, await Users.Where(u => u.Age == 2).CountAsync());
        Assert.Equal(92, await Users.Where(u => u.Age == 2 || u.Deleted).CountAsync());
        Assert.Equal(18, await Users.Where(u => u.Age == 2 && u.Deleted).CountAsync());
        await Users.UpdateAllAsync(s => s.Set(u => u.Deleted, u => u.Id < 95));
        await AssertReadsAsync(1, Users.Where(u => u.Age == 2 && !u.Deleted), 97);
        File.Verify();
        Assert.False(await Users.DropIndexAsync(u => u.Age));
        Assert.True(await Users.DropIndexAsync(u => u.Age, where: u => !u.Deleted));
    }

    [Fact]
    public async Task A_unique_index_on_a_part_counts_only_its_objects_as_they_load()
    {
        await Store.Collection<Older>(nameof(User)).InsertAsync(new(1, "Ada"));
        await Users.EnsureIndexAsync(u => new { u.Age, Mail = u.Mail!.ToLowerInvariant() }, unique: true, where: u => !u.Deleted);
        await FailsAsync(BucketError.DuplicateKey, () => Users.InsertAsync(new(2, "ada")));
        await Users.InsertManyAsync([new(2, "ada", Deleted: true), new(3, "ada", Deleted: true), new(4, "ada", Age: 1)]);
        await FailsAsync(BucketError.DuplicateKey, () => Users.ReplaceAsync(new(2, "ada")));
        await Store.CreateBatch().Replace(Users, new User(1, "Ada", Deleted: true)).Replace(Users, new User(2, "ada")).CommitAsync();
        File.Verify();
    }

    [Fact]
    public async Task Documents_that_are_older_than_the_members_of_a_unique_expression_may_share_its_key()
    {
        var older = Store.Collection<Older>(nameof(User));
        await older.InsertManyAsync([new(1, "a"), new(2, "b")]);
        await Users.EnsureIndexAsync(u => u.Age + 1, unique: true);
        await Users.EnsureIndexAsync(u => new { u.Deleted, u.Joined.Date }, unique: true);
        await older.InsertAsync(new(3, "c"));
        await FailsAsync(BucketError.DuplicateKey, () => Users.InsertAsync(new(4, "d", Joined: Start)));
        await FailsAsync(BucketError.DuplicateKey, () => Users.InsertAsync(new(4, "d", Age: 5)));
        await Users.InsertAsync(new(4, "d", Age: 5, Joined: Start));
        await FailsAsync(BucketError.DuplicateKey, () => Users.InsertAsync(new(5, "e", Age: 5, Deleted: true)));
        await Users.DropIndexAsync(u => new { u.Deleted, u.Joined.Date });

        await Users.ReplaceAsync((await Users.GetAsync(2))!);
        await FailsAsync(BucketError.DuplicateKey, () => Users.ReplaceAsync(new(3, "c")));
        await AssertReadsAsync(4, Users.OrderBy(u => u.Age + 1), 1, 2, 3, 4);
        Assert.Equal(3, await Users.Where(u => u.Age + 1 == 1).CountAsync());
        File.Verify();
    }

    [Fact]
    public async Task A_write_beside_older_documents_may_store_their_key_once()
    {
        await Store.Collection<Older>(nameof(User)).InsertAsync(new(1, "a"));
        await Users.EnsureIndexAsync(u => new { u.Deleted, Next = u.Age + 1 }, unique: true);
        await FailsAsync(BucketError.DuplicateKey, () => InsertAsync(2, isBesideOlder: false));
        await InsertAsync(2, isBesideOlder: true);
        await FailsAsync(BucketError.DuplicateKey, () => InsertAsync(3, isBesideOlder: true));
        File.Verify();

        Task InsertAsync(int id, bool isBesideOlder)
        {
            var write = Users.Handle.Insert([new User(id, "b")]);
            write.Arguments["besideOlder"] = isBesideOlder;
            return write.RunAsync(Users.Handle.Channel, default);
        }
    }

    [Fact]
    public async Task An_index_has_the_same_cases_of_letters_in_every_process()
    {
        // Unicode 16 has added these pairs. The ICU of most systems lacks them, and gives the long s a capital.
        await Users.InsertManyAsync([new(1, "\uA7DC\U00010D50"), new(2, "\u017F")]);
        await Users.EnsureIndexAsync(u => u.Mail!.ToLowerInvariant());
        await Users.EnsureIndexAsync(u => u.Mail!.ToUpperInvariant());
        await AssertReadsAsync(1, Users.Where(u => u.Mail!.ToLowerInvariant() == "\u019B\U00010D70"), 1);
        await AssertReadsAsync(1, Users.Where(u => u.Mail!.ToUpperInvariant() == "\u017F"), 2);
        string[] texts = [.. Enumerable.Range(0, 0x20000).Where(Rune.IsValid).Select(char.ConvertFromUtf32)];
        foreach (var (cases, count, own) in new (LetterCases, int, Func<string, string>)[]
            { (LetterCases.Upper, 1475, text => text.ToUpperInvariant()), (LetterCases.Lower, 1459, text => text.ToLowerInvariant()) })
        {
            string[] letters = Array.FindAll(texts, text => cases.Of(text) != text);
            Assert.Equal(count, letters.Length);
            Assert.All(letters, letter => Assert.Contains(own(letter), new[] { letter, cases.Of(letter) }));
        }
    }

    [Fact]
    public async Task Indexes_that_differ_in_a_value_have_names_of_their_own()
    {
        foreach (int age in new[] { 1, 2 }) Assert.True(await Users.EnsureIndexAsync(u => u.Mail, where: u => u.Age > age));
        Assert.False(await Users.EnsureIndexAsync(u => u.Mail, where: u => u.Age > 2));
        string[] names = ["_id", "$x => x.Mail where (x.Age > 1)", "$x => x.Mail where (x.Age > 2)"];
        Assert.Equal(names, File.StatusOf(nameof(User)).Indexes.Select(index => index.Fields));
    }

    [Fact]
    public async Task An_index_is_built_again_when_an_initializer_changes_its_keys()
    {
        await Store.Collection<Older>(nameof(User)).InsertAsync(new(1, "a"));
        await Users.EnsureIndexAsync(u => u.Age + 1);
        var newer = Store.Collection<Newer>(nameof(User));
        Assert.Equal(1, await newer.Where(u => u.Age + 1 == 19).CountAsync());
        Assert.True(await newer.EnsureIndexAsync(u => u.Age + 1));
        var plan = await newer.Where(u => u.Age + 1 == 19).ExplainAsync();
        Assert.Equal(("points", 1), (plan.Kind, plan.Returned));
        Assert.Equal(2, File.StatusOf(nameof(User)).Indexes.Count);
    }

    [Fact]
    public async Task An_index_refuses_what_the_store_cannot_repeat()
    {
        await RefusesAsync("differs each time", () => Users.EnsureIndexAsync(u => u.Age, u => u.Mail != Guid.NewGuid().ToString()));
        await RefusesAsync("Regex", () => Users.EnsureIndexAsync(u => Regex.IsMatch(u.Mail!, "a")));
        await RefusesAsync("use ToLowerInvariant", () => Users.EnsureIndexAsync(u => u.Mail!.ToLower(), unique: true));
        await RefusesAsync("use ToUpperInvariant", () => Users.EnsureIndexAsync(u => u.Age, u => u.Mail!.ToUpper(null) == "A"));
        Assert.True(await Users.EnsureIndexAsync(u => u.Mail!.ToLower(CultureInfo.InvariantCulture), u => u.Age < 0));
        await RefusesAsync("does not depend", () => Users.EnsureIndexAsync(u => 1));
        await RefusesAsync("cannot run your code", () => Store.Collection<Newer>("c").EnsureIndexAsync(u => u.Mail.ToLowerInvariant()));
        await RefusesAsync("cannot run your code", () => Store.Collection<Newer>("c").EnsureIndexAsync(u => u.Age, u => u.Mail == ""));
        await Store.Collection<Numbered>(nameof(User)).EnsureIndexAsync(u => u.Mail + 1);
        await RefusesAsync("the index $x => (x.Mail + 1) cannot take the document 1", () => Users.InsertAsync(new(1, "a")));

        static async Task RefusesAsync(string reason, Func<Task> call) =>
            Assert.Contains(reason, (await FailsAsync(BucketError.InvalidInput, call)).Message);
    }

    [Fact]
    public async Task The_golden_file_has_indexes_that_serve_queries_and_refuse_duplicates()
    {
        File.Dispose();
        var golden = OpenGolden("definitions");
        golden.Verify();
        var users = DocumentStore.For(golden).Collection<User>();
        await AssertReadsAsync(1, users.Where(u => !u.Deleted && u.Mail!.ToLowerInvariant() == "ada"), 1);
        await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(4, "BO")));
        Assert.False(await users.EnsureIndexAsync(u => u.Mail!.ToLowerInvariant(), u => !u.Deleted, unique: true));
        var days = DocumentStore.For(golden).Collection<Day>(nameof(User));
        await FailsAsync(BucketError.InvalidInput, () => days.Where(u => u.Joined == default).CountAsync());
    }

    [Fact]
    public async Task The_golden_file_has_a_unique_key_that_only_older_documents_share()
    {
        File.Dispose();
        var golden = OpenGolden("older-keys");
        golden.Verify();
        var users = DocumentStore.For(golden).Collection<User>();
        Assert.False(await users.EnsureIndexAsync(u => u.Age + 1, unique: true));
        await DocumentStore.For(golden).Collection<Older>(nameof(User)).InsertAsync(new(4, "d"));
        await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(5, "e")));
        await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(5, "e", Age: 5)));
        await AssertReadsAsync(3, users.Where(u => u.Age + 1 == 1), 1, 2, 4);
        golden.Verify();
    }

    private static async Task AssertReadsAsync(int examined, DocumentQuery<User> query, params int[] ids)
    {
        Assert.Equal(ids, (await query.ToListAsync()).Select(user => user.Id));
        Assert.Equal(examined, (await query.ExplainAsync()).Examined);
    }

    private sealed record User(int Id, string? Mail, bool Deleted = false, int Age = 0, DateTime Joined = default);

    private sealed record Older(int Id, string Mail);

    private sealed record Numbered(int Id, int Mail);

    private sealed record Day(int Id, DateOnly Joined);

    private sealed class Newer
    {
        public int Id { get; set; }

        public string Mail { get; set => field = value.Trim(); } = "";

        public int Age { get; set; } = 18;
    }
}
