using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

/// <summary>The cases of one test run side by side, because each undo waits until the archive has the present.</summary>
[Trait("Tier", "2")]
public sealed class RowUndoTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    private const string Shop = """
        CREATE TABLE customers(id INTEGER PRIMARY KEY, name);
        CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer REFERENCES customers ON DELETE CASCADE, code);
        CREATE UNIQUE INDEX codes ON orders(code);
        CREATE TABLE log(text);
        CREATE TRIGGER logs AFTER INSERT ON orders BEGIN INSERT INTO log VALUES(new.code); END;
        INSERT INTO customers VALUES(1, 'Ann'), (2, 'Bob');
        INSERT INTO orders VALUES(1, 1, 'a'), (2, 2, 'b');
        """;

    private const string Schema = "SELECT sql FROM sqlite_master WHERE sql NOT NULL ORDER BY name";
    private const string NamesAndCodes = "SELECT name FROM customers UNION ALL SELECT code FROM orders";
    private const string Owners = "SELECT name || code FROM orders JOIN customers ON customers.id = customer ORDER BY code";

    [Fact]
    public Task Later_writes_stay_even_if_they_leave_the_same_value_or_reuse_a_key() => Task.WhenAll(
        CheckAsync(
            "forth-and-back", Shop, "UPDATE customers SET name = 'x'",
            ["UPDATE customers SET name = 'y' WHERE id = 1", "UPDATE customers SET name = 'x' WHERE id = 1"],
            "SELECT name FROM customers", "x Bob", "row customers(id=1): it was written after the mistake"),
        CheckAsync(
            "came-and-went", Shop, "DELETE FROM orders", ["INSERT INTO orders VALUES(1, 1, 'c')", "DELETE FROM orders"],
            "SELECT code FROM orders", "b", "row orders(id=1): it was written after the mistake"),
        CheckAsync(
            "reused-id", Shop, "DELETE FROM customers WHERE id = 2", ["INSERT INTO customers(name) VALUES('Eve')"],
            "SELECT code FROM orders", "a", "row customers(id=2): it was written", "row orders(id=2): its parent, row customers(id=2),"),
        CheckAsync(
            "reused-parent", Shop, "DELETE FROM orders",
            ["DELETE FROM customers WHERE id = 2", "INSERT INTO customers(name) VALUES('Eve')"],
            "SELECT code FROM orders", "a", "row orders(id=2): its parent, row customers(id=2),"),
        CheckAsync(
            "taken-code", Shop, "DELETE FROM orders", ["INSERT INTO orders VALUES(3, 1, 'b')"],
            "SELECT id || code FROM orders ORDER BY id", "1a 3b", "row orders(id=2): UNIQUE constraint failed"),
        CheckAsync(
            "new-child", Shop, "INSERT INTO customers VALUES(3, 'x'), (4, 'x')", ["INSERT INTO orders VALUES(3, 3, 'c')"],
            "SELECT id FROM customers UNION ALL SELECT code FROM orders", "1 2 3 a b c", "row customers(id=3): a row of table orders"),
        CheckAsync(
            "replacing", "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE ON CONFLICT REPLACE); INSERT INTO t VALUES(1, 'a')",
            "DELETE FROM t", ["INSERT INTO t VALUES(2, 'a')"], "SELECT id FROM t", "2", "row t(id=1): UNIQUE"),
        CheckAsync(
            "large", "CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES(1, 'a'), (2, 'b')",
            "UPDATE t SET v = randomblob(700000)", ["UPDATE t SET v = randomblob(700000) WHERE id = 1"],
            "SELECT length(v) FROM t", "700000 1", "row t(id=1): it was written after the mistake"),
        ReusedInSpanAsync("reused-unused", later: null, "Anna Bobb"),
        ReusedInSpanAsync(
            "reused-ordered", "INSERT INTO orders VALUES(9, 1, 'z')", "Bobb Evez",
            "row customers(id=1): another row has got its key", "row orders(id=1): its parent, row customers(id=1),"),
        ReusedInSpanAsync(
            "reused-renamed", "UPDATE customers SET name = 'Eva'", "Bobb",
            "row customers(id=1): it was written after", "row orders(id=1): its parent, row customers(id=1),"),
        CheckAsync(
            "updated-parent", Shop, "UPDATE customers SET name = 'x'", ["INSERT INTO orders VALUES(3, 1, 'c')"], Owners, "Anna Bobb Annc"),
        OvertakenAsync(),
        SchemaChangeAsync());

    [Fact]
    public Task Schemas_and_values_of_every_kind_return_exactly_or_are_refused_by_name() => Task.WhenAll(
        CheckAsync(
            "values", """"
                CREATE TABLE "a ""b""; --"("x y" TEXT COLLATE NOCASE PRIMARY KEY, rowid, [select]);
                INSERT INTO "a ""b""; --" VALUES('k', 1, 1.0), ('l', x'', ''),
                    ('m', 9e999, CAST(x'ff00fe' AS TEXT)), ('n', 0.1 + 0.2, NULL);
                """",
            """"UPDATE "a ""b""; --" SET "x y" = upper("x y"), rowid = 1.0, [select] = 1"""", [],
            """"
                SELECT "x y" || typeof(rowid) || (rowid IN (1, x'', 9e999, 0.1 + 0.2)) || typeof([select]) || hex([select])
                FROM "a ""b""; --"
                """",
            "kinteger1real312E30 lblob1text mreal1textFF00FE nreal1null"),
        CheckAsync(
            "no-key", """
                CREATE TABLE t(v); INSERT INTO t VALUES(1), (1), (2);
                CREATE TABLE u(k PRIMARY KEY, v); INSERT INTO u VALUES(NULL, 3), (NULL, 4);
                """,
            "DELETE FROM t WHERE v = 1; DELETE FROM u", ["INSERT INTO t VALUES(5)"],
            "SELECT v FROM t UNION ALL SELECT v FROM u", "1 1 2 5 3 4"),
        CheckAsync(
            "exchange", """
                CREATE TABLE t(id INTEGER PRIMARY KEY, code UNIQUE, next REFERENCES t); INSERT INTO t VALUES(1, 'a', 2), (2, 'b', 1);
                CREATE TABLE u(code REFERENCES t(code) DEFERRABLE INITIALLY DEFERRED); INSERT INTO u VALUES('a');
                """,
            "BEGIN; DELETE FROM t; INSERT INTO t VALUES(2, 'a', 3), (3, 'b', 2); COMMIT", [],
            "SELECT id || code || next FROM t", "1a2 2b1"),
        CheckAsync(
            "vacuum", "CREATE TABLE t(v); CREATE TABLE u(k PRIMARY KEY); INSERT INTO t VALUES(1), (2), (3); INSERT INTO u VALUES(7), (8)",
            "DELETE FROM t WHERE v = 1; DELETE FROM u WHERE k = 7", ["VACUUM"],
            "SELECT v FROM t UNION ALL SELECT k FROM u", "2 3 7 8", "table t: it has no primary key"),
        CheckAsync(
            "added-column", Shop, "UPDATE customers SET name = 'x'; DELETE FROM orders WHERE id = 1",
            ["ALTER TABLE orders ADD n DEFAULT 7; ALTER TABLE customers ADD n DEFAULT 8", "UPDATE customers SET n = 9 WHERE id = 2"],
            "SELECT name || n FROM customers UNION ALL SELECT code || n FROM orders", "Ann8 x9 a7 b7", "row customers(id=2): it was"),
        CheckAsync(
            "dropped-column", Shop, "ALTER TABLE customers DROP name; DELETE FROM orders; CREATE TABLE fresh(v)", [],
            "SELECT code FROM orders", "a b", "table fresh: the span has created", "table customers: its key or one of its columns"),
        CheckAsync(
            "dropped-later", Shop, "DELETE FROM log", ["DROP TABLE log", "CREATE TABLE log(text)"],
            "SELECT count(*) FROM log", "0", "table log: it was dropped"),
        CheckAsync(
            "full-text", """
                CREATE TABLE posts(id INTEGER PRIMARY KEY, body); CREATE VIRTUAL TABLE words USING fts5(body, content='posts');
                CREATE TRIGGER forgets AFTER DELETE ON posts
                    BEGIN INSERT INTO words(words, rowid, body) VALUES('delete', old.id, old.body); END;
                INSERT INTO posts VALUES(1, 'hello'); INSERT INTO words(words) VALUES('rebuild');
                """,
            "DELETE FROM posts", [], "SELECT count(*) FROM posts", "0",
            "table posts: the virtual table words", "table words: it is a virtual"));

    /// <summary>The table has the checks and the triggers of a row version that a context with another server's rules creates.</summary>
    [Fact]
    public Task Decimals_return_with_their_row_versions() => CheckAsync(
        "decimals", """
            CREATE TABLE t(
                id INTEGER PRIMARY KEY AUTOINCREMENT,
                total DECIMAL_TEXT COLLATE DECIMAL UNIQUE CHECK (total GLOB '*[0-9].[0-9][0-9]' AND length(total) <= 19),
                version INTEGER, CONSTRAINT "Rules of PostgreSql" CHECK (1));
            INSERT INTO t VALUES(1, '9.50', 11), (2, '10.00', 12), (3, '0.10', 13);
            CREATE TRIGGER t_version_row_version_insert AFTER INSERT ON t BEGIN
                UPDATE t SET version = (random() & 1073741823) | 1073741824 WHERE id = new.id AND NOT ((version >> 30) IS 1);
                UPDATE t SET version = (version & 1073741823) WHERE id = new.id AND (version >> 30) IS 1; END;
            CREATE TRIGGER t_version_row_version AFTER UPDATE ON t
                WHEN NOT ((old.version >> 30) IS 1 AND new.version IS (old.version & 1073741823)) BEGIN
                UPDATE t SET version = (random() & 1073741823) | 1073741824 WHERE id = new.id AND NOT ((version >> 30) IS 1);
                UPDATE t SET version = (version & 1073741823) WHERE id = new.id AND (version >> 30) IS 1; END;
            """,
        "UPDATE t SET total = '7.00' WHERE id = 1; DELETE FROM t WHERE id = 2; INSERT INTO t(total) VALUES('5.00')", [],
        "SELECT total || '/' || version FROM t ORDER BY total", "0.10/13 9.50/11 10.00/12");

    [Fact]
    public Task A_dropped_table_and_a_deleted_database_return_and_give_out_no_id_twice() =>
        Task.WhenAll(DroppedTableAsync(), DeletedDatabaseAsync(), TableOfDeletedDatabaseAsync(), UnnamedCascadeAsync());

    [Fact]
    public async Task Later_writes_are_seen_across_a_resharding()
    {
        await node.CreateAsync("moved", Shop);
        string[] span = await node.SpanOfAsync(() => node.RunAsync("moved", "UPDATE customers SET name = 'x'"));
        await node.RunAsync("moved", "UPDATE customers SET name = 'y' WHERE id = 1");
        using var output = new StringWriter();
        Assert.True(await ClusterProgram.RunAsync(["reshard", "--standalone", "--at", $"{node.Http}"], output, output) == 0, $"{output}");
        await node.RunAsync("moved", "UPDATE customers SET name = 'x' WHERE id = 1");
        (await node.UndoAsync("moved", span)).Expect(1, "1 reverted, 1 conflict");
        Assert.Equal(["x", "Bob"], await node.QueryAsync("moved", "SELECT name FROM customers"));
    }

    /// <summary>Within the span, Eve gets the id of Ann and orders.</summary>
    private Task ReusedInSpanAsync(string name, string? later, string expected, params string[] conflicts) => CheckAsync(
        name, Shop, ["DELETE FROM customers", "INSERT INTO customers(name) VALUES('Eve')", "INSERT INTO orders VALUES(3, 1, 'e')"],
        later is null ? [] : [later], Owners, expected, conflicts);

    private Task CheckAsync(
        string name, string start, string mistake, string[] later, string query, string expected, params string[] conflicts) =>
        CheckAsync(name, start, [mistake], later, query, expected, conflicts);

    /// <param name="conflicts">The beginning of each line about a conflict.</param>
    private async Task CheckAsync(
        string name, string start, string[] mistake, string[] later, string query, string expected, params string[] conflicts)
    {
        await node.CreateAsync(name, start);
        string[] span = await node.SpanOfAsync(async () =>
        {
            foreach (string sql in mistake) await node.RunAsync(name, sql);
        });
        foreach (string sql in later) await node.RunAsync(name, sql);
        var undo = (await node.UndoAsync(name, span)).Expect(conflicts.Length > 0 ? 1 : 0, conflicts);
        Assert.True(conflicts.Length == undo.Items("conflict").Length, $"{name}: {undo}");
        Assert.Equal($"{name}: {expected}", $"{name}: {string.Join(' ', await node.QueryAsync(name, query))}");
    }

    /// <summary>The application writes between the comparison and the undo's first write.</summary>
    private async Task OvertakenAsync()
    {
        await node.CreateAsync("overtaken", Shop);
        string[] span = await node.SpanOfAsync(() => node.RunAsync("overtaken", "DELETE FROM customers"));
        using var proxy = new RewriteProxy(node.Http, async request =>
        {
            if (request == 1) await node.RunAsync("overtaken", "INSERT INTO customers VALUES(1, 'Eve')");
            return true;
        });
        var undo = await node.VerbAsync(["undo", "--into", proxy.Address, "--sqlite", "overtaken", .. span]);
        undo.Expect(1, "row customers(id=1): it was written during", "row orders(id=1): its parent", "2 restored, 2 conflict");
        Assert.Equal(["Eve", "Bob", "b"], await node.QueryAsync("overtaken", NamesAndCodes));
    }

    /// <summary>The comparison did not know the new table's foreign key.</summary>
    private async Task SchemaChangeAsync()
    {
        const string Child = "CREATE TABLE notes(customer REFERENCES customers); INSERT INTO notes VALUES(3)";
        await node.CreateAsync("migrated", Shop);
        string[] span = await node.SpanOfAsync(() => node.RunAsync("migrated", "INSERT INTO customers VALUES(3, 'Eve')"));
        using var proxy = new RewriteProxy(node.Http, async _ => await node.TryRunAsync("migrated", Child) is null);
        (await node.VerbAsync(["undo", "--into", proxy.Address, "--sqlite", "migrated", .. span])).Expect(1, "schema", "has changed");
        Assert.Equal(["Ann", "Bob", "Eve", "a", "b"], await node.QueryAsync("migrated", NamesAndCodes));
    }

    private async Task DroppedTableAsync()
    {
        await node.CreateAsync("dropped", Shop);
        string[] schema = await node.QueryAsync("dropped", Schema);
        string[] span = await node.SpanOfAsync(async () =>
        {
            await node.RunAsync("dropped", "INSERT INTO orders VALUES(9, 1, 'z')");
            await node.RunAsync("dropped", "DROP TABLE orders");
        });
        (await node.UndoAsync("dropped", span, "--table", "ORDERS")).Expect(0, "3 restored");
        Assert.Equal(schema, await node.QueryAsync("dropped", Schema));
        Assert.Equal(["10"], await node.QueryAsync("dropped", "INSERT INTO orders(code) VALUES('c') RETURNING id"));
        Assert.Equal(["a", "b", "z", "c"], await node.QueryAsync("dropped", "SELECT text FROM log"));
    }

    private async Task DeletedDatabaseAsync()
    {
        const string More = "CREATE VIEW v AS SELECT 1; CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('w')";
        await node.CreateAsync("deleted", $"{Shop} {More}; PRAGMA user_version = 4");
        string[] schema = await node.QueryAsync("deleted", Schema);
        string[] span = await node.SpanOfAsync(async () =>
        {
            await node.RunAsync("deleted", "INSERT INTO orders VALUES(9, 1, 'z')");
            await node.DeleteAsync("deleted");
        });
        (await node.UndoAsync("deleted", span)).Expect(0, "10 restored");
        Assert.Equal(schema, await node.QueryAsync("deleted", Schema));
        Assert.Equal(["4"], await node.QueryAsync("deleted", "SELECT user_version FROM pragma_user_version, f WHERE f MATCH 'w'"));
        Assert.Equal(["10"], await node.QueryAsync("deleted", "INSERT INTO orders(code) VALUES('c') RETURNING id"));
        (await node.UndoAsync("deleted", span)).Expect(0, "10 unchanged");
    }

    private async Task TableOfDeletedDatabaseAsync()
    {
        await node.CreateAsync("partly", Shop);
        string[] span = await node.SpanOfAsync(() => node.DeleteAsync("partly"));
        (await node.UndoAsync("partly", span, "--table", "customers", "--dry-run")).Expect(0, "restored   table customers");
        Assert.False(await node.ExistsAsync("partly"));
        (await node.UndoAsync("partly", span, "--table", "customers")).Expect(0, "3 restored", "also dropped the table orders");
        Assert.Equal(["Ann", "Bob"], await node.QueryAsync("partly", "SELECT name FROM customers"));
    }

    private async Task UnnamedCascadeAsync()
    {
        await node.CreateAsync("cascade", Shop);
        string[] span = await node.SpanOfAsync(() => node.RunAsync("cascade", "DELETE FROM customers"));
        (await node.UndoAsync("cascade", span, "--table", "misspelt")).Expect(2, "had no table misspelt");
        (await node.UndoAsync("cascade", span, "--table", "customers")).Expect(0, "removed 2 and written 0 rows of the table orders");
        Assert.Equal(["Ann", "Bob"], await node.QueryAsync("cascade", NamesAndCodes));
    }
}
