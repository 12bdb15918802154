using System.Linq.Expressions;
using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>
/// Indexes on expressions and on parts of a collection come and go between writes and queries. The reference is LINQ on a list. Each call
/// also runs in memory, where it must have the same result.
/// </summary>
internal sealed class IndexesProgram(Run run, string place, DocumentCollection<IndexesProgram.User>[] collections)
{
    private const int Steps = 200;

    private static readonly DateTime Start = new(2026, 10, 24, 0, 0, 0, DateTimeKind.Utc);
    private static readonly string?[] Mails = [null, "", "ada", "Ada", "ADA ", "Iris", "iris", "Évora", "\uFF21", "\U0001F600"];

    private static readonly Expression<Func<User, object?>>[] Keys =
    [
        u => u.Mail, u => u.Age, u => u.Mail!.ToLowerInvariant(), u => u.Mail!.Trim().ToUpperInvariant(), u => u.Age % 7,
        u => u.Joined.Date, u => new { u.Age, Mail = u.Mail!.ToLowerInvariant() },
    ];

    private static readonly Expression<Func<User, bool>>[] Parts =
        [u => !u.Deleted, u => u.State == NamedState.Paid, u => u.Age > 20 && u.Mail != null, u => u.Age % 2 == 0 || u.Deleted];

    private readonly List<(Expression<Func<User, object?>> Key, Expression<Func<User, bool>>? Part, bool IsUnique)> _indexes = [];
    private List<User> _users = [];
    private int _lastId;

    public static async Task RunAsync(Run run)
    {
        using var stores = new Stores(run, "indexes");
        using var memory = DocumentStore.OpenInMemory();
        var program = new IndexesProgram(run, stores.Place, [stores.First.Collection<User>(run.Name), memory.Collection<User>()]);
        var random = new Random(run.Seed);
        for (int step = 0; step < Steps; step++)
        {
            // Each step has its own numbers, so one that a build refuses does not change the later ones.
            var own = new Random(random.Next());
            await (own.Next(20) switch { < 2 => program.IndexAsync(own), < 9 => program.WriteAsync(own), _ => program.QueryAsync(own) });
        }
    }

    /// <summary>A member of null is null.</summary>
    private static Func<User, TResult?> Compile<TResult>(Expression<Func<User, TResult>> lambda)
    {
        var compiled = lambda.Compile(preferInterpretation: true);
        bool needsMail = $"{lambda}".Contains("Mail.");
        return user => user.Mail is null && needsMail ? default : compiled(user);
    }

    /// <summary>The last release has no overloads with a condition.</summary>
    private static Task CallAsync(DocumentCollection<User> users, string name, params object[] arguments) =>
        (Task?)users.GetType().GetMethod(name, Array.ConvertAll(arguments, TypeOf))?.Invoke(users, arguments)
        ?? throw new BucketException(BucketError.InvalidInput, "this build has no such call");

    private static Type TypeOf(object argument) =>
        argument is LambdaExpression lambda ? typeof(Expression<>).MakeGenericType(lambda.Type) : argument.GetType();

    private static bool HasDuplicates(List<User> users, Expression<Func<User, object?>> key, Expression<Func<User, bool>>? part) =>
        users.Where(part?.Compile(preferInterpretation: true) ?? (_ => true)).Select(Compile(key)).OfType<object>()
            .CountBy(value => value).Any(count => count.Value > 1);

    private static Expression<Func<User, bool>> FilterOf(Random random)
    {
        var (text, number, day) = (random.Pick(Mails[1..])!, random.Next(7), Start.AddDays(random.Next(9)));
        List<string> some = [text.ToLowerInvariant(), "ada"];
        return random.Pick<Expression<Func<User, bool>>>(
            u => u.Mail == text, u => u.Age < 6 * number, u => u.Mail!.ToLowerInvariant() == text.ToLowerInvariant(),
            u => some.Contains(u.Mail!.ToLowerInvariant()),
            u => u.Mail!.Trim().ToUpperInvariant() == "ADA", u => u.Age % 7 >= number, u => number > u.Age % 7, u => u.Joined.Date == day,
            u => u.Age == 5 * number && u.Mail!.ToLowerInvariant() == "ada", u => u.Age % 7 == number || u.Joined.Date == day,
            u => u.Id > number);
    }

    private async Task IndexAsync(Random random)
    {
        var (key, part, isUnique) = (random.Pick(Keys), random.OneIn(3) ? null : random.Pick(Parts), random.OneIn(3));
        object[] lambdas = part is null ? [key] : [key, part];
        int known = _indexes.FindIndex(index => index.Key == key && index.Part == part);
        if (known >= 0 || (_indexes.Count > 0 && random.OneIn(4)))
        {
            var old = _indexes[Math.Max(known, 0)];
            lambdas = old.Part is null ? [old.Key] : [old.Key, old.Part];
            await ChangeAsync("DropIndexAsync", Outcome.Done, () => _indexes.Remove(old), lambdas);
            return;
        }

        string expected = isUnique && HasDuplicates(_users, key, part) ? Outcome.Duplicate : Outcome.Done;
        await ChangeAsync("EnsureIndexAsync", expected, () => _indexes.Add((key, part, isUnique)), [.. lambdas, isUnique]);

        Task ChangeAsync(string name, string result, Action apply, object[] arguments) => CompareWriteAsync(
            $"{name}({string.Join(", ", arguments)})", result, users => CallAsync(users, name, [.. arguments, CancellationToken.None]),
            apply);
    }

    private Task WriteAsync(Random random)
    {
        int choice = random.Next(8);
        int id = choice < 4 || _lastId == 0 ? ++_lastId : random.Next(1, _lastId + 1);
        var user = new User(
            id, random.Pick(Mails), random.Next(40), random.OneIn(3), (NamedState)random.Next(3), Start.AddHours(random.Next(200)));
        return choice switch
        {
            < 6 => ApplyAsync($"Upsert({user})", users => users.UpsertAsync(user), [.. _users.Where(own => own.Id != id), user]),
            6 => ApplyAsync(
                $"Invert Deleted of {id}",
                users => users.Where(u => u.Id == id).UpdateAllAsync(s => s.Set(u => u.Deleted, u => !u.Deleted)),
                _users.ConvertAll(own => own.Id == id ? own with { Deleted = !own.Deleted } : own)),
            _ => ApplyAsync($"Delete({id})", users => users.DeleteAsync(id), _users.FindAll(own => own.Id != id)),
        };

        Task ApplyAsync(string call, Func<DocumentCollection<User>, Task> write, List<User> after)
        {
            bool isDuplicate = _indexes.Exists(index => index.IsUnique && HasDuplicates(after, index.Key, index.Part));
            return CompareWriteAsync(call, isDuplicate ? Outcome.Duplicate : Outcome.Done, write, () => _users = after);
        }
    }

    private async Task QueryAsync(Random random)
    {
        var (filter, part, key) = (FilterOf(random), random.OneIn(4) ? u => true : random.Pick(Parts), random.Pick(Keys[..^1]));
        var order = Comparer<object?>.Create((first, second) =>
            first is string text ? string.CompareOrdinal(text, (string?)second) : Comparer<object?>.Default.Compare(first, second));
        var matches = _users.Where(part.Compile(preferInterpretation: true)).Where(Compile(filter)).OrderBy(Compile(key), order).ToList();
        int count = random.Pick(3, 1000);

        // Ties may differ, because an upsert keeps its place. So the keys are compared, and the ids only of a whole result.
        string Show(IEnumerable<User> users) => string.Join(' ', users.Select(Compile(key)).Select(Values.Show))
            + (count < matches.Count ? "" : $"; {string.Join(' ', users.Select(user => user.Id).Order())}");

        DocumentQuery<User> Query(DocumentCollection<User> users) => users.Where(filter).Where(part).OrderBy(key).Take(count);
        bool usesDefinition = (await Query(collections[0]).ExplainAsync()).Indexes.Any(name => name.StartsWith('$'));
        await CompareAsync(
            $"Where({filter}).Where({part}).OrderBy({key}).Take({count})", Show(matches.Take(count)),
            async users => Show(await Query(users).ToListAsync()), usesDefinition ? "queries through such an index" : "other queries");
    }

    private async Task CompareWriteAsync(string call, string expected, Func<DocumentCollection<User>, Task> write, Action apply)
    {
        string result = await CompareAsync(call, expected, tally: "writes", send: async users =>
        {
            await write(users);
            return Outcome.Done;
        });
        if (result == Outcome.Done) apply();
    }

    private async Task<string> CompareAsync(string call, string expected, Func<DocumentCollection<User>, Task<string>> send, string tally)
    {
        var outcome = await Outcome.OfAsync(() => send(collections[0]));
        var inMemory = await Outcome.OfAsync(() => send(collections[1]));
        string result = outcome.Result == inMemory.Result ? outcome.Result : $"{outcome.Result}, but in memory {inMemory.Result}";
        run.Compare($"{place}: {call}", expected, result, outcome.Message, tally);
        return result;
    }

    internal sealed record User(int Id, string? Mail, int Age, bool Deleted, NamedState State, DateTime Joined);
}
