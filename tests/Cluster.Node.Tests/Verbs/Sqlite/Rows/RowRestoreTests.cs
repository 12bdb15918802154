using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

[Trait("Tier", "2")]
public sealed class RowRestoreTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    private const string Rows = "SELECT group_concat(id || v, ' ') FROM (SELECT * FROM t ORDER BY id)";

    [Fact]
    public async Task A_restore_overwrites_only_if_told_to_and_keeps_rows_that_exist_only_now()
    {
        await node.CreateAsync("app", """
            CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE); INSERT INTO t VALUES(1, 'a'), (2, 'b'), (3, 'c'), (5, 'e');
            CREATE TABLE u(t REFERENCES t ON DELETE CASCADE); CREATE INDEX i ON u(t); INSERT INTO u VALUES(3);
            CREATE TRIGGER fails AFTER INSERT ON u BEGIN SELECT RAISE(ABORT, 'fired'); END;
            CREATE TABLE plain(v); INSERT INTO plain VALUES('x'), ('y');
            """);
        string time = await node.NowAsync();
        await node.RunAsync("app", "DROP TABLE u; DELETE FROM t WHERE id IN (1, 5)");
        await node.RunAsync("app", "UPDATE t SET v = 'B' WHERE id = 2; INSERT INTO t VALUES(4, 'd')");

        var dry = (await node.RestoreAsync("app", time, "--dry-run")).Expect(1, "nothing was changed");
        Assert.Equal(["row t(id=1)", "row t(id=5)", "table u", "row u(rowid=1)"], dry.Items("missing"));
        Assert.Equal(["row t(id=2)"], dry.Items("different"));
        Assert.Contains("row t(id=3)", dry.Items("equal"));
        (await node.RestoreAsync("app", time)).Expect(1, "--only-missing");
        Assert.Equal(["2B 3c 4d"], await node.QueryAsync("app", Rows));
        Assert.Empty(await node.QueryAsync("app", "SELECT name FROM sqlite_master WHERE tbl_name = 'u'"));

        using (var proxy = new RewriteProxy(node.Http, async _ => await node.TryRunAsync("app", "REPLACE INTO t VALUES(5, 'E')") is null))
        {
            var kept = await node.VerbAsync(["restore", "--into", proxy.Address, "--sqlite", "app", "--time", time, "--only-missing"]);
            kept.Expect(0, "row t(id=5): it was written during the restore", "2 rows were written");
        }

        Assert.Equal(["1a 2B 3c 4d 5E"], await node.QueryAsync("app", Rows));
        Assert.Equal(["u", "i", "fails"], await node.QueryAsync("app", "SELECT name FROM sqlite_master WHERE tbl_name = 'u'"));
        Assert.Contains("fired", await node.TryRunAsync("app", "INSERT INTO u VALUES(1)"));

        await node.RunAsync("app", "UPDATE t SET v = 'e' WHERE id = 4");
        (await node.RestoreAsync("app", time, "--replace")).Expect(1, "row t(id=5): it was not restored: UNIQUE", "1 rows were written");
        Assert.Equal(["1a 2b 3c 4e 5E"], await node.QueryAsync("app", Rows));
        Assert.Equal(["3"], await node.QueryAsync("app", "SELECT t FROM u"));

        await node.RunAsync("app", "DELETE FROM plain WHERE v = 'x'; VACUUM");
        (await node.RestoreAsync("app", time, "--table", "plain", "--only-missing")).Expect(0, "table plain: it has no primary key");
        Assert.Equal(["y"], await node.QueryAsync("app", "SELECT v FROM plain"));

        (await node.RestoreAsync("app", time, "--as", "whole", "--dry-run")).Expect(0, "10 missing");
        Assert.False(await node.ExistsAsync("whole"));
        (await node.RestoreAsync("app", time, "--as", "whole")).Expect(0, "7 rows were written");
        (await node.RestoreAsync("app", time, "--as", "part", "--table", "t")).Expect(0, "4 rows were written");
        Assert.Equal(["1a 2b 3c 5e"], await node.QueryAsync("whole", Rows));
        Assert.Equal(["1a 2b 3c 5e"], await node.QueryAsync("part", Rows));
        (await node.RestoreAsync("none", time)).Expect(2, "no database none");
        await ReusedParentAsync();
    }

    /// <summary>Eve gets the id of Ann, and her first order that of Ann's first.</summary>
    private async Task ReusedParentAsync()
    {
        const string Owners = "SELECT name || code FROM orders JOIN customers ON customers.id = customer ORDER BY code";
        const string Reason = "row orders(id=2): it was not restored: its parent, row customers(id=1), does not return";
        await node.CreateAsync("shop", """
            CREATE TABLE customers(id INTEGER PRIMARY KEY, name UNIQUE); INSERT INTO customers VALUES(1, 'Ann'), (2, 'Bob');
            CREATE TABLE orders(id INTEGER PRIMARY KEY, customer REFERENCES customers ON DELETE CASCADE, code);
            INSERT INTO orders VALUES(1, 1, 'a'), (2, 1, 'b'), (3, 2, 'c');
            """);
        string time = await node.NowAsync();
        await node.RunAsync("shop", "DELETE FROM customers; INSERT INTO customers(name) VALUES('Eve')");
        (await node.RestoreAsync("shop", time, "--only-missing", "--dry-run")).Expect(1, Reason, "nothing was changed");
        (await node.RestoreAsync("shop", time, "--table", "orders")).Expect(1, Reason, "0 rows were written");
        (await node.RestoreAsync("shop", time, "--only-missing")).Expect(1, Reason, "2 rows were written");
        Assert.Equal(["Bobc"], await node.QueryAsync("shop", Owners));

        // The name keeps Ann from returning.
        await node.RunAsync("shop", "INSERT INTO orders VALUES(1, 1, 'x'), (4, 1, 'y'); INSERT INTO customers VALUES(3, 'Ann')");
        (await node.RestoreAsync("shop", time, "--replace")).Expect(1, Reason, "0 rows were written");
        Assert.Equal(["Bobc", "Evex", "Evey"], await node.QueryAsync("shop", Owners));

        await node.RunAsync("shop", "DELETE FROM customers WHERE id = 3");
        (await node.RestoreAsync("shop", time, "--replace")).Expect(0, "3 rows were written");
        Assert.Equal(["Anna", "Annb", "Bobc", "Anny"], await node.QueryAsync("shop", Owners));
    }
}
