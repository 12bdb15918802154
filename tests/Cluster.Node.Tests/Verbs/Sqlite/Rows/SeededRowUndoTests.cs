using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

/// <summary>
/// Writes, a mistake, more writes, and the undo. The mistake touches the customers with odd ids. With an even seed, the later writes touch
/// only the others, and a second database gets all writes but the mistake.
/// </summary>
[Trait("Tier", "2")]
public sealed class SeededRowUndoTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    private const int Customers = 40, Orders = 800;

    private static readonly string Start = $"""
        CREATE TABLE customers(
            id INTEGER PRIMARY KEY, email TEXT COLLATE NOCASE UNIQUE, boss REFERENCES customers ON DELETE SET NULL, edits DEFAULT 0);
        CREATE TABLE orders(
            id INTEGER PRIMARY KEY AUTOINCREMENT, customer NOT NULL REFERENCES customers ON DELETE CASCADE,
            total REAL, twice AS (2 * total));
        CREATE TABLE tags(customer REFERENCES customers ON DELETE CASCADE, name TEXT, body, PRIMARY KEY(customer, name)) WITHOUT ROWID;
        CREATE TABLE seats(
            code TEXT PRIMARY KEY, place INT, owner TEXT REFERENCES customers(email) ON UPDATE CASCADE ON DELETE CASCADE) STRICT;
        CREATE UNIQUE INDEX places ON seats(abs(place)) WHERE place NOT NULL;
        CREATE TRIGGER added AFTER INSERT ON orders BEGIN UPDATE customers SET edits = edits + 1 WHERE id = new.customer; END;
        CREATE TRIGGER removed AFTER DELETE ON orders BEGIN UPDATE customers SET edits = edits + 1 WHERE id = old.customer; END;
        WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < {Customers})
            INSERT INTO customers(id, email, boss) SELECT i, 'mail' || i, (i + 5) % {Customers} + 1 FROM n;
        WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < {Orders})
            INSERT INTO orders SELECT i, (i - 1) % {Customers} + 1, i / 3.0 FROM n;
        INSERT INTO tags SELECT id, 'tag0', zeroblob(id * 50) FROM customers;
        INSERT INTO seats SELECT 'seat' || id, id, email FROM customers;
        """;

    /// <summary>Each row as the output names it, then a bar, and its values.</summary>
    private const string AllRows = """
        SELECT printf('row customers(id=%d)|%s %s %s', id, email, boss, edits) FROM customers UNION ALL
        SELECT printf('row orders(id=%d)|%s %s %s', id, customer, quote(total), quote(twice)) FROM orders UNION ALL
        SELECT printf('row tags(customer=%d, name="%s")|%s %d', customer, name, hex(substr(body, -2)), length(body)) FROM tags UNION ALL
        SELECT printf('row seats(code="%s")|%s %s', code, place, owner) FROM seats
        """;

    [Fact]
    public async Task An_interrupted_and_repeated_undo_takes_back_the_mistake_and_lists_each_row_that_stays()
    {
        var stories = await Task.WhenAll(Enumerable.Range(0, Math.Max(4, Loops.Of(6))).Select(WriteAsync));
        int[] conflicts = await Task.WhenAll(stories.Select(UndoAsync));
        Assert.True(conflicts.Sum() > 0);
    }

    /// <param name="side">1 for the customers with odd ids, and 0 for the others.</param>
    private static string NextWrite(Random random, int side)
    {
        int Pick(int count, int from = 0) => from + 2 * random.Next(count / 2) + 2 - side;
        var (one, other, fresh) = (Pick(Customers), Pick(Customers), Pick(8, Customers));
        return random.Next(12) switch
        {
            0 => $"DELETE FROM customers WHERE id = {one}",
            1 => $"INSERT INTO customers(id, email) VALUES({one}, 'again{one}')",
            2 => $"INSERT INTO customers(id, email, boss) VALUES({fresh}, 'MAIL{one}', {other})",
            3 => $"UPDATE customers SET email = 'other{one}' WHERE id = {one}; UPDATE customers SET email = 'mail{one}' WHERE id = {other}",
            4 => $"UPDATE customers SET boss = {other} WHERE id = {one}",
            5 => $"INSERT INTO customers(id, email) VALUES({fresh}, 'new{fresh}'); UPDATE orders SET customer = {fresh} WHERE id = {one}",
            6 => $"INSERT INTO orders VALUES({Pick(20, Orders)}, {one}, 0.1)",
            7 => $"DELETE FROM orders WHERE id = {Pick(Orders)}",
            8 => $"UPDATE orders SET total = -total WHERE id = {Pick(4)}",
            9 => $"REPLACE INTO tags VALUES({one}, 'tag{random.Next(2)}', CAST(zeroblob({one * 50 - 1}) || '{random.Next(2)}' AS BLOB))",
            10 => $"UPDATE seats SET place = NULL WHERE place = {one}; UPDATE seats SET place = {one} WHERE code = 'seat{other}'; "
                + $"UPDATE seats SET place = {other} WHERE code = 'seat{one}'",
            _ => $"DELETE FROM seats WHERE code = 'seat{one}'",
        };
    }

    private static IEnumerable<string> Differences(Dictionary<string, string> one, Dictionary<string, string> other) =>
        one.Keys.Union(other.Keys).Where(row => one.GetValueOrDefault(row) != other.GetValueOrDefault(row));

    private async Task<Story> WriteAsync(int seed)
    {
        var random = new Random(seed);
        bool isIndependent = seed % 2 == 0;
        string name = $"seed{seed}";
        string[] both = isIndependent ? [name, $"{name}-twin"] : [name];
        foreach (string database in both) await node.CreateAsync(database, Start);
        for (int i = 0; i < 10; i++) await ApplyAsync(NextWrite(random, random.Next(2)), both);
        var before = await ReadAsync(name);
        string[] span = await node.SpanOfAsync(async () =>
        {
            // These are more rows than one request takes.
            await node.RunAsync(name, "UPDATE orders SET total = total + 1 WHERE id % 2 = 1");
            for (int i = 0; i < 25; i++) await ApplyAsync(NextWrite(random, side: 1), [name]);
        });
        var state = await ReadAsync(name);
        var story = new Story(name, isIndependent, span, before, [.. Differences(before, state)], []);
        for (int i = 0; i < 25; i++)
        {
            await ApplyAsync(NextWrite(random, side: isIndependent ? 0 : 1), both);
            var next = await ReadAsync(name);
            story.WrittenLater.UnionWith(Differences(state, next));
            state = next;
        }

        return story;
    }

    /// <summary>A write that breaks a constraint has no effect.</summary>
    private async Task ApplyAsync(string sql, string[] databases)
    {
        foreach (string database in databases)
            Assert.Contains("SQLITE_CONSTRAINT", await node.TryRunAsync(database, $"BEGIN; {sql}; COMMIT") ?? "SQLITE_CONSTRAINT");
    }

    private async Task<int> UndoAsync(Story story)
    {
        var now = await ReadAsync(story.Name);
        var dry = await node.UndoAsync(story.Name, story.Span, "--dry-run");
        dry.Expect(dry.Items("conflict").Length > 0 ? 1 : 0, "reverted");
        Assert.Empty(Differences(now, await ReadAsync(story.Name)));

        using (var proxy = new RewriteProxy(node.Http, request => Task.FromResult(request == 1)))
            (await node.VerbAsync(["undo", "--into", proxy.Address, "--sqlite", story.Name, .. story.Span])).Expect(1, "writes the rest");
        var interrupted = await ReadAsync(story.Name);
        Assert.NotEmpty(Differences(now, interrupted));
        Assert.Empty(await node.QueryAsync(story.Name, "PRAGMA foreign_key_check"));

        var undo = await node.UndoAsync(story.Name, story.Span);
        var result = await ReadAsync(story.Name);
        string[] conflicts = [.. undo.Items("conflict").Order()];
        undo.Expect(conflicts.Length > 0 ? 1 : 0, "unchanged");
        Assert.NotEmpty(Differences(interrupted, result));
        Assert.Empty(await node.QueryAsync(story.Name, "PRAGMA foreign_key_check"));
        Assert.Equal(["ok"], await node.QueryAsync(story.Name, "PRAGMA integrity_check"));
        Assert.Equal(conflicts, dry.Items("conflict").Order());
        string[] announced = [.. dry.Items("restored"), .. dry.Items("reverted"), .. dry.Items("removed")];
        Assert.Equal(Differences(now, result).Order(), announced.Order());

        // Each row of the mistake is as before it or is a conflict. No other row has changed, and no later write is lost.
        Assert.Equal(conflicts, story.Mistake.Intersect(Differences(story.Before, result)).Order());
        Assert.Empty(Differences(now, result).Except(story.Mistake.Except(story.WrittenLater).Except(conflicts)));
        if (story.IsIndependent) Assert.Empty(Differences(await ReadAsync($"{story.Name}-twin"), result));
        return conflicts.Length;
    }

    private async Task<Dictionary<string, string>> ReadAsync(string database) =>
        (await node.QueryAsync(database, AllRows)).Select(row => row.Split('|')).ToDictionary(row => row[0], row => row[1]);

    private sealed record Story(
        string Name, bool IsIndependent, string[] Span, Dictionary<string, string> Before, string[] Mistake, HashSet<string> WrittenLater);
}
