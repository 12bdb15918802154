using System.Globalization;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework;

/// <summary>Requests of two instances, on the cluster and on a file. Each takes a context, and runs a few actions with it.</summary>
internal static class RequestsProgram
{
    private const int Requests = 40;

    /// <summary>
    /// What applications put into a session. Only pooled contexts do so here, because nothing says which session a new context gets.
    /// </summary>
    private static readonly string[] SessionStatements =
    [
        "CREATE TEMP TABLE IF NOT EXISTS seen(id); INSERT INTO seen SELECT Id FROM Orders; "
            + "INSERT INTO Audits(Subject) SELECT count(*) FROM seen",
        "CREATE TEMP TRIGGER IF NOT EXISTS audit AFTER INSERT ON Orders BEGIN INSERT INTO Audits(Subject) VALUES(new.Id); END",
        "PRAGMA foreign_keys = OFF", "PRAGMA case_sensitive_like = ON", "PRAGMA recursive_triggers = ON",
    ];

    private static readonly ShopAction All = new("all rows", async r => (object[])
    [
        .. await r.Shop.Audits.AsNoTracking().OrderBy(a => a.Id).ToListAsync(),
        .. await r.Shop.Customers.AsNoTracking().OrderBy(c => c.Id).ToListAsync(),
        .. await r.Shop.Orders.AsNoTracking().OrderBy(o => o.Id).Include(o => o.Lines).ToListAsync(),
    ]);

    public static Task RunAsync(Run run) =>
        RunAsync(run, Application.OnFile(run.PathOf("db")), Application.OnCluster(run.Servers, run.Name));

    public static async Task RunLocalAsync(Run run)
    {
        using var client = run.LocalClient();
        var cluster = Application.OnCluster(run.Servers, run.Name);
        await RunAsync(run, cluster, Application.On(client.GetDatabase("shop").ConnectionString));
        cluster.Delete();
    }

    private static async Task RunAsync(Run run, Application reference, Application subject)
    {
        // On a file, EF Core parses decimals by the culture when it sorts them, and a failure there ends the process.
        CultureInfo.CurrentCulture = new(CultureInfo.CurrentCulture.Name) { NumberFormat = NumberFormatInfo.InvariantInfo };
        var random = new Random(run.Seed);
        var actions = new Actions(random);
        bool usesSessions = run.Seed % 3 != 1;
        SortedSet<string> earlier = new(StringComparer.Ordinal);
        for (int number = 1; number <= Requests; number++)
        {
            int instance = random.Next(2);
            List<ShopAction> request = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => Next(number))];
            string? statement = usesSessions && instance == Application.Pooled && random.OneIn(4) ? random.Pick(SessionStatements) : null;
            if (statement is not null) request.Insert(0, new(statement, r => ExecuteAsync(r.Shop, statement)));
            if (number % 4 == 0) request.Add(All);
            string text = $"request {number} of a {(instance == Application.Pooled ? "pooled" : "new")} context";
            if (!await CompareAsync(instance, request, $"{text}, after the pool got [{string.Join(", ", earlier)}]")) break;
            if (statement is not null) earlier.Add(string.Join(' ', statement.Split(' ')[..3]));
        }

        run.Compare("the script of an own history table", reference.HistoryScript(), subject.HistoryScript());
        subject.Delete();

        ShopAction Next(int number) => number < 5 ? actions.AddCustomer() : random.OneIn(5) ? actions.Report() : actions.Bounded();

        async Task<bool> CompareAsync(int instance, List<ShopAction> request, string text)
        {
            await using Shop onReference = reference.Open(instance), onSubject = subject.Open(instance);
            foreach (var action in request)
            {
                string expected = await action.OutcomeAsync(new(onReference, () => reference.Open(1 - instance)));
                string actual = await action.OutcomeAsync(new(onSubject, () => subject.Open(1 - instance)));
                if (!run.Compare($"{text}: {action.Name}", expected, actual)) return false;
            }

            return true;
        }
    }

    /// <summary>For a statement that changes no rows, a file repeats the count of an earlier one.</summary>
    private static async Task<object?> ExecuteAsync(Shop shop, string statement)
    {
        await shop.Database.ExecuteSqlRawAsync(statement);
        return "done";
    }
}
