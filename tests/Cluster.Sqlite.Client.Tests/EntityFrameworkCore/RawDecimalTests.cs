using System.Net.Http.Json;
using Cluster.TestSupport;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

/// <summary>Decimals in hand-written SQL, with another server's rules. In each statement, @d is the decimal 9.</summary>
[Collection(nameof(TestNode))]
public sealed class RawDecimalTests(TestNode node) : IDisposable
{
    private const string Compare = "decimal_cmp(", Add = "decimal_add(", Multiply = "decimal_mul(", Sum = "decimal_sum(";

    private const string Schema = """
        CREATE INDEX ByPayer ON Payments (Payer, Amount);
        CREATE TABLE Stock (Id INTEGER PRIMARY KEY, Amount INTEGER, Label TEXT);
        CREATE INDEX ByAmount ON Stock (Amount);
        INSERT INTO Stock VALUES (1, 7, '9'), (2, 8, '10');
        CREATE TABLE Fees (Twice INT AS (Id * 2), Fee DECIMAL_TEXT COLLATE DECIMAL, Id INT PRIMARY KEY) WITHOUT ROWID;
        INSERT INTO Fees VALUES ('0.1', 1), ('10', 2);
        CREATE TABLE Lines (Twice INT AS (Count * 2), Price DECIMAL_TEXT COLLATE DECIMAL, Count INT);
        CREATE TRIGGER Counted AFTER INSERT ON Lines BEGIN
            UPDATE Payments SET Amount = decimal_add(Amount, new.Price), Count = Count + new.Count * new.Twice WHERE Id = 3; END;
        CREATE TRIGGER Undone AFTER DELETE ON Lines BEGIN UPDATE Stock SET Label = old.Price * old.Count; END;
        CREATE VIEW Plain AS SELECT Id, Amount AS Money FROM Payments;
        CREATE VIEW Doubled AS SELECT Id, Amount * 2 AS Money FROM Payments;
        CREATE TRIGGER Typed INSTEAD OF INSERT ON Plain BEGIN UPDATE Payments SET Amount = new.Money * 2; END;
        """;

    /// <summary>Each query with the first column of its rows.</summary>
    private static readonly (string Sql, string Result)[] Exact =
    [
        ("SELECT decimal_sum(Amount) FROM Payments", "110.3"),
        ("SELECT Id FROM Payments WHERE Amount > @d AND Amount BETWEEN 9.5 AND 1e3 ORDER BY Amount DESC", "4 1"),
        ("SELECT Id FROM Payments WHERE Payer = 'a' AND Amount > 11 OR Amount IN (0.1, 5, 6) ORDER BY 1", "2 4"),
        ("SELECT Id FROM Payments GROUP BY Id HAVING decimal_cmp(decimal_sum(Amount), @d) > 0", "1 4"),
        ("SELECT Payer FROM Payments GROUP BY Payer HAVING decimal_avg(Amount) COLLATE DECIMAL > @d AND count(*) * 2 > 3", "a"),
        ("SELECT Id FROM Payments ORDER BY decimal_mul(Amount, 9.5) COLLATE DECIMAL DESC LIMIT 3", "4 1 3"),
        ("SELECT Id FROM Payments ORDER BY coalesce(nullif(Amount, '10'), '0') COLLATE DECIMAL", "1 2 3 4"),
        ("SELECT max(Amount, '9', @d) || min(Count, 2) FROM Payments WHERE Id < 3", "10.002 92"),
        ("SELECT max(Amount) FROM Payments", "100.00"),
        ("SELECT decimal_round(decimal_div(Amount, 8), 2) FROM Payments ORDER BY Id", "1.25 0.01 0.03 12.50"),
        ("SELECT decimal_abs(decimal_sub(decimal_mod(Amount, 3), 1.3)) FROM Payments WHERE Id = 1", "0.3"),
        ("SELECT decimal_floor('-1.5') || decimal_ceil('-1.5') || decimal_trunc('1.5') || decimal_round('2.5')", "-2-113"),
        ("SELECT CAST(Amount AS REAL) / 4 + CAST(Amount AS INTEGER) FROM Payments WHERE Id = 1", "12.5"),
        ("SELECT sum(CAST(Amount AS REAL)) OVER (ORDER BY Amount) || '' FROM Payments WHERE Payer = 'a'", "10.0 110.0"),
        ("SELECT rank() OVER (PARTITION BY Payer ORDER BY Amount DESC) * 2 FROM Payments ORDER BY Id", "4 4 2 2"),
        ("SELECT sum(Count) OVER (ORDER BY Id DESC) * 2 FROM (SELECT * FROM Payments ORDER BY Amount LIMIT 2)", "2 8"),
        ("SELECT n * 2 FROM (SELECT Count n, max(Amount) COLLATE DECIMAL m FROM Payments GROUP BY 1 ORDER BY m LIMIT 1) WHERE m > '9'",
            "6"),
        ("SELECT s.Amount / 2 FROM Stock s JOIN Payments p USING (Id) WHERE p.Amount > 0 ORDER BY p.Amount", "4 3"),
        ("SELECT Amount / 2 FROM Stock WHERE EXISTS (SELECT 1 FROM Payments WHERE Amount > 99) AND Id = 1", "3"),
        ("SELECT Amount / 2 FROM (SELECT Count AS Amount FROM Payments WHERE Payments.Amount = 10)", "1"),
        ("SELECT sum(Amount > 9) / 3 + (SELECT Amount > 9 FROM Payments WHERE Id = 1) / 2 FROM Payments", "0"),
        ("SELECT CASE WHEN Amount > 1 THEN Label END FROM Payments JOIN (SELECT Label FROM Stock) WHERE Id = 1 ORDER BY 1", "10 9"),
        ("SELECT Amount FROM Payments WHERE Id < 3 UNION SELECT decimal_add(Amount, 9) FROM Payments WHERE Id = 2 ORDER BY 1",
            "0.10 9.1 10.00"),
        ("SELECT Id FROM Payments WHERE (Id, Amount) = (SELECT Id, Amount FROM Payments ORDER BY Amount LIMIT 1)", "2"),
        ("SELECT Id FROM Payments WHERE Amount IN (SELECT decimal_mul(Amount, 2) FROM Payments)", "3"),
        ("SELECT p.Id FROM Payments p JOIN Fees ON Fee = Amount WHERE Twice * 2 > 0 ORDER BY 1", "1 2"),
        ("SELECT Id FROM Payments WHERE Amount > Count AND Count < @d ORDER BY 1", "1 4"),
        ("SELECT typeof(coalesce(nullif(Amount, '10'), 0)) FROM Payments WHERE Id = 1", "integer"),
        ("SELECT DISTINCT Money FROM Plain WHERE Money > 9 ORDER BY 1", "10.00 100.00"),
        ("SELECT Id FROM Doubled WHERE Id = 1", "1"),
        ("SELECT decimal_sum(Receipt ->> 'Fee') FROM Payments", "9.3"),
        ("SELECT Id FROM Payments WHERE CAST(Receipt ->> 'Fee' AS TEXT) COLLATE DECIMAL > @d", "1"),
        ("SELECT Id FROM Payments WHERE CAST(Receipt ->> 'Weight' AS TEXT) COLLATE DECIMAL < @d ORDER BY 1", "1 2"),
        ("SELECT min(CAST(Amount AS TEXT) COLLATE DECIMAL, CAST(Count AS TEXT) COLLATE DECIMAL) FROM Payments WHERE Id = 1", "3"),
        ("SELECT Id FROM Payments WHERE Receipt ->> 'Fee' = '0.1' AND CAST(Receipt ->> 'Took' AS INTEGER) + 1 = 1", "2"),
        ("SELECT decimal_sum(value) FROM Payments, json_each(Parts)", "0.3"),
        ("SELECT Id FROM Payments WHERE Count IN (SELECT value FROM json_each('[1, 2]')) ORDER BY 1", "3 4"),
        ("SELECT decimal_round(decimal_mul(Count, @d), 1) FROM Payments WHERE Count < @d AND Id = 1", "27.0"),
        ("SELECT decimal_mul(@d, '0.1')", "0.9"),
        ("SELECT (SELECT decimal_sum(Amount) FROM Payments WHERE Id <= p.Id) FROM Payments p WHERE Id IN (2, 3)", "10.1 10.3"),
        ("SELECT Id FROM Stock WHERE Amount < @d AND EXISTS (SELECT 1 FROM Payments WHERE Amount > 99) ORDER BY Amount", "1 2"),
    ];

    /// <summary>Each statement with a part of its refusal.</summary>
    private static readonly (string Sql, string Advice)[] Refused =
    [
        ("SELECT Amount + 1 FROM Payments", "from Payments.Amount in floating point. Write decimal_add(a, b)"),
        ("SELECT -Amount FROM Payments WHERE Payer = 'a'", "from Payments.Amount in floating point. Write decimal_sub("),
        ("SELECT Count / Amount FROM Payments", "decimal_div("),
        ("SELECT Amount % 2 FROM Payments", "decimal_mod("),
        ("SELECT round(Amount, 1) FROM Payments", "decimal_round("),
        ("SELECT abs(Amount) FROM Payments", "decimal_abs("),
        ("SELECT sqrt(Amount) FROM Payments", "Write CAST(a AS REAL)"),
        ("SELECT CAST(Amount AS numeric(6, 2)) FROM Payments", "decimal_round(a, places)"),
        ("SELECT avg(DISTINCT Amount) FROM Payments", "decimal_avg("),
        ("SELECT Count FROM Payments GROUP BY Count HAVING sum(Amount) > @d", Sum),
        ("SELECT sum(Amount) OVER (ORDER BY Count) FROM Payments", "Write a subquery with decimal_sum(a)"),
        ("SELECT avg(Amount) OVER () FROM Payments", "Write a subquery with decimal_avg(a)"),
        ("SELECT sum(Amount), rank() OVER (ORDER BY Count) FROM Payments GROUP BY Count", "Write decimal_sum(a)"),
        ("SELECT @d * @d", Multiply),
        ("SELECT @d > 10", Compare),
        ("WITH t(x) AS MATERIALIZED (VALUES (@d)) SELECT x + 1 FROM t", Add),
        ("SELECT sum(value) FROM json_each('[0.1, 0.2]')", Sum),
        ("SELECT sum(CASE WHEN Id > 1 THEN Amount ELSE 0 END) FROM Payments", Sum),
        ("SELECT sum(x) FROM (SELECT Amount x FROM Payments UNION ALL SELECT Count FROM Payments LIMIT 9)", Sum),
        ("SELECT lag(Amount) OVER (ORDER BY Id) + 1 FROM Payments", Add),
        ("SELECT last_value(Amount) OVER (ORDER BY Id) + 1 FROM Payments", Add),
        ("SELECT max(Amount) + 1 FROM Payments GROUP BY Count", Add),
        ("SELECT coalesce(Amount, 0) * 2 FROM Payments", Multiply),
        ("SELECT decimal_sum(Amount) * 2 FROM Payments", Multiply),
        ("SELECT (SELECT Amount FROM Payments ORDER BY Count) * 2", Multiply),
        ("WITH t AS MATERIALIZED (SELECT Amount x FROM Payments ORDER BY Count LIMIT 3) SELECT x * 2 FROM t", Multiply),
        ("WITH t(n, x) AS (SELECT 1, 0 UNION ALL SELECT n + 1, Amount FROM t, Payments WHERE Id = n ORDER BY 1) SELECT x * 2 FROM t",
            Multiply),
        ("SELECT Fee * 2 FROM Fees", "from Fees.Fee"),
        ("SELECT Money * 2 FROM Plain", Multiply),
        ("SELECT Money FROM Doubled", Multiply),
        ("SELECT Id FROM Payments GROUP BY Id HAVING decimal_sum(Amount) > @d", Compare),
        ("SELECT Id FROM Payments GROUP BY Id HAVING max(Amount) > 9", Compare),
        ("SELECT Id FROM Payments WHERE decimal_mul(Amount, 2) COLLATE DECIMAL > 9", Compare),
        ("SELECT Id FROM Payments WHERE decimal_mul(Amount, 2) IN (20, 0.2, 0.4)", Compare),
        ("SELECT Id FROM Payments WHERE (SELECT Fee FROM Fees) > 9", Compare),
        ("SELECT Id FROM Stock WHERE decimal_mul(Amount, 1.1) > 9", "from decimal_mul as text"),
        ("SELECT Id FROM Payments ORDER BY decimal_mul(Amount, 2)", Compare),
        ("SELECT Id FROM Payments ORDER BY CASE WHEN Id > 1 THEN Amount END LIMIT 1", Compare),
        ("SELECT Id FROM Payments ORDER BY coalesce(Amount, 0) COLLATE DECIMAL", Compare),
        ("SELECT max(Amount, '1', 9) FROM Payments", Compare),
        ("SELECT min(Amount, Amount, Count) FROM Payments", Compare),
        ("SELECT max(decimal_mul(Amount, 2)) FROM Payments", Compare),
        ("SELECT nullif(Amount, 10) FROM Payments", Compare),
        ("SELECT Id, Amount FROM Payments UNION SELECT 5, 5 ORDER BY 2", Compare),
        ("SELECT max(Amount) FROM Payments GROUP BY Payer HAVING count(*) < @d", "as text"),
        ("SELECT max(Amount) FROM Payments GROUP BY Payer HAVING max(Count) < @d", "as text"),
        ("UPDATE Payments SET Amount = Count * @d", Multiply),
        ("SELECT Count * @d FROM Payments", Multiply),
        ("SELECT Id FROM Payments WHERE Count * 2 > @d", Compare),
        ("INSERT INTO Payments (Amount) VALUES (@d * 1.1)", Multiply),
        ("SELECT sum(Receipt ->> 'Fee') FROM Payments", "from JSON that may be a decimal in floating point. Write decimal_sum("),
        ("SELECT json_extract(Receipt, '$.Fee') * 2 FROM Payments", "CAST(a AS INTEGER)"),
        ("SELECT Id FROM Payments WHERE Receipt ->> 'Fee' > 9", Compare),
        ("SELECT Id FROM Payments WHERE Receipt ->> 'Fee' = @d", Compare),
        ("SELECT Id FROM Payments ORDER BY CAST(Receipt ->> 'Fee' AS numeric)", "CAST(a AS TEXT) COLLATE DECIMAL"),
        ("SELECT Id FROM Payments WHERE Receipt ->> 'Weight' COLLATE DECIMAL < @d", "CAST(a AS TEXT) COLLATE DECIMAL"),
        ("SELECT sum(value) FROM Payments, json_each(Parts)", Sum),
        ("UPDATE Payments SET Receipt = json_set(Receipt, '$.Fee', Receipt ->> 'Fee' + 1)", Add),
        ("UPDATE Payments SET Amount = Amount + @d", Add),
        ("UPDATE Payments SET Count = 0 RETURNING Amount * 2", Multiply),
        ("INSERT INTO Fees VALUES (@d, 1) ON CONFLICT DO UPDATE SET Fee = Fee + excluded.Fee", Add),
        ("INSERT INTO Plain VALUES (1, @d)", "in the trigger Typed, "),
        ("DELETE FROM Lines", "in the trigger Undone, SQLite would compute with the decimal from Lines.Price"),
        ("DELETE FROM Stock WHERE Id = 0; UPDATE Payments SET Amount = Amount * 2", Multiply),
        ("SELECT Id FROM Payments WHERE decimal_add(Amount, 1) COLLATE DECIMAL > (SELECT max(Amount) FROM Stock)", Compare),
        ("SELECT Id FROM Payments WHERE decimal_add(Amount, 1) COLLATE DECIMAL > (SELECT max(Count) FROM Lines)", Compare),
        ("CREATE TABLE Totals AS SELECT sum(Amount) FROM Payments", Sum),
        ("CREATE TABLE Saved AS SELECT * FROM Fees", "from Fees.Fee as plain text"),
        ("CREATE TEMP TABLE Saved AS SELECT Id, Amount FROM Payments ORDER BY Count", "from Payments.Amount as plain text"),
        ("CREATE TABLE Totals AS SELECT decimal_sum(Amount) FROM Payments GROUP BY Count", "DECIMAL_TEXT COLLATE DECIMAL"),
        ("CREATE INDEX Large ON Payments (Id) WHERE Amount * 2 > 9", Multiply),
        ("CREATE TABLE Rates (Rate DECIMAL_TEXT COLLATE DECIMAL CHECK (Rate * 3 <= 0.3))", "in a check or a generated column of Rates"),
        ("CREATE TABLE Rates (Rate DECIMAL_TEXT CHECK (Rate < 10))", Compare),
        ("CREATE TABLE Rates (Rate DECIMAL_TEXT COLLATE DECIMAL, Twice AS (Rate * 2) STORED)", Multiply),
        ("CREATE TEMP TABLE Rates (Rate DECIMAL_TEXT COLLATE DECIMAL PRIMARY KEY, Next AS (Rate + 1)) WITHOUT ROWID", Add),
        ("ALTER TABLE Fees ADD Half AS (Fee / 2)", "decimal_div("),
        ("ALTER TABLE Stock ADD Rate DECIMAL_TEXT COLLATE DECIMAL CHECK (abs(Rate) < 1)", "decimal_abs("),
    ];

    private readonly TemporaryFolder _folder = new();

    private string File => $"Folder={_folder.Path};Database=ledger";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Dapper_gets_the_exact_result_or_a_refusal(bool isFolder)
    {
        string place = isFolder ? $"Folder={_folder.Path};Database=ledger" : node.NewDatabase();
        Filled(place).Dispose();
        using var connection = TestNode.Open(place);
        var nine = new { d = 9m };
        Assert.All(Exact, query => Assert.Equal(query.Result, string.Join(' ', connection.Query<string>(query.Sql, nine))));
        Assert.All(Refused, one => Assert.Contains(one.Advice, RefusalOf(() => connection.Execute(one.Sql, nine))));
        Assert.Contains(Multiply, RefusalOf(() => connection.Execute("CREATE TABLE Notes (x); UPDATE Payments SET Amount = Amount * 2")));
        connection.Execute("INSERT INTO Lines VALUES (@price, 2)", new { price = 0.1m });
        Assert.Equal((0.3m, 9), connection.QuerySingle<(decimal, int)>("SELECT Amount, Count FROM Payments WHERE Id = 3"));
        using var reader = connection.ExecuteReader("SELECT decimal_add(Amount,1) FROM Payments");
        Assert.Equal("decimal_add(Amount,1)", reader.GetName(0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_context_gets_the_exact_result_or_a_refusal(bool isFile)
    {
        using var db = Filled(isFile ? File : node.NewDatabase());
        Assert.All(Exact, query =>
            Assert.Equal(query.Result, string.Join(' ', db.Database.SqlQueryRaw<string>(query.Sql.Replace("@d", "{0}"), 9m))));
        Assert.All(Refused, one =>
            Assert.Contains(one.Advice, RefusalOf(() => db.Database.ExecuteSqlRaw(one.Sql.Replace("@d", "{0}"), 9m))));
        var doubled = db.Payments.FromSql($"SELECT * FROM Payments WHERE Amount * 2 > {9m}");
        Assert.Contains(Multiply, RefusalOf(() => doubled.Count(p => p.Id > 1)));
        db.Database.ExecuteSql($"UPDATE Payments SET Amount = decimal_round(decimal_mul(Amount, {1.075m}), 2) WHERE Id = 3");
        Assert.Equal([10, 0.1m, 0.22m, 100], db.Payments.OrderBy(p => p.Id).Select(p => p.Amount));
        var withNine = db.Payments.Where(p => p.Id == 1).Select(p => 9m).Concat(db.Payments.Select(p => p.Amount));
        Assert.Equal([0.1m, 0.22m, 9, 10, 100], withNine.OrderBy(amount => amount));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_decimal_is_found_in_a_list_of_columns(bool isFile)
    {
        using var db = Filled(isFile ? File : node.NewDatabase());
        decimal amount = 10;
        var pairs = db.Payments.Join(db.Payments, p => p.Id + 1, next => next.Id, (p, next) => new { p.Id, A = p.Amount, B = next.Amount });
        Assert.Equal([1], pairs.Where(p => new[] { p.A, p.B }.Contains(amount)).Select(p => p.Id));
        Assert.Equal([3], pairs.Where(p => !new[] { p.A, p.B }.Contains(0.100m)).Select(p => p.Id));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_command_may_drop_an_inexact_trigger_and_then_write(bool isFile)
    {
        using var db = Filled(isFile ? File : node.NewDatabase());
        db.Database.ExecuteSqlRaw("INSERT INTO Lines VALUES ('1', 2)");
        db.Database.ExecuteSqlRaw("DROP TRIGGER Undone; DELETE FROM Lines WHERE Price > 0");
        Assert.Equal([0], db.Database.SqlQueryRaw<int>("SELECT count(*) FROM Lines"));
    }

    [Fact]
    public void A_table_may_be_copied_without_its_decimals_or_into_a_column_of_their_type()
    {
        string place = $"Folder={_folder.Path};Database=ledger";
        Filled(place).Dispose();
        using var connection = TestNode.Open(place);
        connection.Execute("CREATE TABLE Large AS SELECT Id, CAST(Amount AS REAL) AS Rough FROM Payments WHERE Amount > 9");
        Assert.Equal(110, connection.ExecuteScalar<int>("SELECT sum(Rough) FROM Large"));
        connection.Execute("CREATE TABLE Saved (Amount DECIMAL_TEXT COLLATE DECIMAL); INSERT INTO Saved SELECT Amount FROM Payments");
        Assert.Equal("10.00 100.00", string.Join(' ', connection.Query<string>("SELECT Amount FROM Saved WHERE Amount > 9 ORDER BY 1")));
    }

    [Fact]
    public void A_view_that_another_connection_has_mended_is_no_longer_refused()
    {
        string place = $"Folder={_folder.Path};Database=ledger";
        Filled(place).Dispose();
        using var first = TestNode.Open(place);
        using var second = TestNode.Open(place);
        Assert.Contains(Multiply, RefusalOf(() => first.Execute("SELECT * FROM Doubled")));
        second.Execute("DROP VIEW Doubled; CREATE VIEW Doubled AS SELECT decimal_mul(Amount, 2) FROM Payments WHERE Id = 2");
        Assert.Equal(0.2m, first.ExecuteScalar<decimal>("SELECT * FROM Doubled"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_table_without_rules_keeps_the_arithmetic_of_SQLite_unless_a_model_with_rules_asks(bool isFile)
    {
        const string sql = "SELECT Id FROM Stock WHERE '[1]' ->> 0 > 0 AND Amount * @d > 70";
        using var db = Filled(isFile ? File : node.NewDatabase());
        Assert.Equal(2, db.Database.GetDbConnection().ExecuteScalar<int>(sql, new { d = 9m }));
        Assert.Contains(Multiply, RefusalOf(() => db.Database.ExecuteSql($"UPDATE Stock SET Label = Amount * {0.1m}")));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void SQL_without_a_table_is_exact_once_the_database_has_rules(bool isFile, bool isInTransaction)
    {
        string place = isFile ? File : node.NewDatabase();
        using var connection = TestNode.Open(place);
        connection.Execute("CREATE TABLE Notes (x)");
        Assert.Equal(9, Square());
        connection.Execute("DROP TABLE Notes");
        Filled(place).Dispose();
        Assert.Contains(Multiply, RefusalOf(Square));

        int Square()
        {
            using var transaction = isInTransaction ? connection.BeginTransaction() : null;
            return connection.ExecuteScalar<int>("SELECT @a * @a", new { a = 3m }, transaction);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_table_may_have_exact_checks_and_generated_columns(bool isFile)
    {
        using var connection = TestNode.Open(isFile ? File : node.NewDatabase());
        connection.Execute("""
            CREATE TABLE Rates (Rate DECIMAL_TEXT COLLATE DECIMAL CHECK (Rate < 10), Count INT CHECK (Count * 2 < 9));
            ALTER TABLE Rates ADD Thrice AS (decimal_mul(Rate, 3));
            INSERT INTO Rates VALUES ('0.1', 1), ('9', 1)
            """);
        Assert.Equal(["0.3", "27.0"], connection.Query<string>("SELECT Thrice FROM Rates ORDER BY Rate"));
    }

    [Fact]
    public async Task An_import_of_a_table_with_an_inexact_check_is_refused()
    {
        string path = Path.Combine(_folder.Path, "other.db");
        using (var file = new SqliteConnection($"Data Source={path};Pooling=false"))
            file.Execute("CREATE TABLE Rates (Rate DECIMAL_TEXT CHECK (Rate * 3 <= 0.3))");
        using var connection = TestNode.Open(node.NewDatabase());
        connection.Execute("SELECT 1");
        using var http = new HttpClient { BaseAddress = node.Address };
        object[] requests = [new { type = "upload", part = await System.IO.File.ReadAllBytesAsync(path) }, new { type = "import" }];
        using var reply = await http.PostAsJsonAsync($"api/sqlite/{connection.Database}/v3/pipeline", new { requests });
        Assert.Contains("generated column of Rates", await reply.Content.ReadAsStringAsync());
        Assert.Equal(0, connection.ExecuteScalar<int>("SELECT count(*) FROM sqlite_master"));
    }

    [Theory]
    [InlineData(false, "SELECT Money FROM Plain WHERE Id = 1")]
    [InlineData(true, "SELECT Money FROM Plain WHERE Id = 1")]
    [InlineData(false, "UPDATE Stock SET Label = 'changed'")]
    [InlineData(true, "UPDATE Stock SET Label = 'changed'")]
    public void What_becomes_inexact_after_a_transaction_has_begun_is_refused(bool isFile, string sql)
    {
        string place = isFile ? File : node.NewDatabase();
        Filled(place).Dispose();
        using var first = TestNode.Open(place);
        using var second = TestNode.Open(place);
        first.Execute($"BEGIN; {sql}; ROLLBACK; BEGIN");
        second.Execute("""
            DROP VIEW Plain; CREATE VIEW Plain AS SELECT Id, Amount * 2 AS Money FROM Payments;
            CREATE TRIGGER Raised AFTER UPDATE ON Stock BEGIN UPDATE Payments SET Count = Amount * 2; END
            """);
        Assert.Contains(Multiply, RefusalOf(() => first.Execute(sql)));
        first.Execute("COMMIT");
        Assert.Equal(["9", "10"], second.Query<string>("SELECT Label FROM Stock ORDER BY Id"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_that_SQLite_compiles_again_runs_once(bool isFile)
    {
        string place = isFile ? File : node.NewDatabase();
        Filled(place).Dispose();
        using var first = TestNode.Open(place);
        using var second = TestNode.Open(place);
        first.Execute("SELECT * FROM Stock; BEGIN");
        second.Execute("CREATE INDEX ByLabel ON Stock (Label COLLATE NOCASE)");

        // The new index compiles it again, and so does the value of the pattern.
        Assert.Equal(1, first.Execute("UPDATE Stock SET Amount = Amount + 1 WHERE Label LIKE @like", new { like = "9%" }));
        first.Execute("COMMIT; BEGIN");
        Assert.Equal([8, 8], second.Query<int>("SELECT Amount FROM Stock"));
        second.Execute("ALTER TABLE Stock RENAME TO Store");
        Assert.Contains("no such table: Stock", RefusalOf(() => first.Execute("DELETE FROM Stock")));
    }

    [Fact]
    public void A_node_refuses_a_view_that_another_connection_has_made_inexact()
    {
        string place = node.NewDatabase();
        Filled(place).Dispose();
        using var first = TestNode.Open(place);
        using var second = TestNode.Open(place);

        // A temporary table keeps the session on one of the writer's connections.
        first.Execute("CREATE TEMP TABLE Notes (x)");
        Assert.Equal(10, first.ExecuteScalar<decimal>("SELECT Money FROM Plain WHERE Id = 1"));
        second.Execute("DROP VIEW Plain; CREATE VIEW Plain AS SELECT Id, Amount * 2 AS Money FROM Payments");
        Assert.Contains(Multiply, RefusalOf(() => first.Execute("SELECT Money FROM Plain WHERE Id = 1")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("TEMP")]
    public void A_statement_that_has_passed_is_checked_again_with_another_argument_or_view(string kind)
    {
        const string sql = "SELECT Money FROM Few WHERE Id * @factor = 2", view = "VIEW Few AS SELECT Id, Amount";
        string place = node.NewDatabase();
        Filled(place).Dispose();
        using var connection = TestNode.Open(place);
        using var transaction = connection.BeginTransaction();
        connection.Execute($"CREATE {kind} {view} AS Money FROM Payments", transaction: transaction);
        Assert.Equal(10, Money(2));
        Assert.Contains("from @factor", RefusalOf(() => Money(2m)));
        connection.Execute($"DROP VIEW Few; CREATE {kind} {view} + 1 AS Money FROM Payments", transaction: transaction);
        Assert.Contains(Add, RefusalOf(() => Money(2)));

        int Money(object factor) => (int)connection.ExecuteScalar<decimal>(sql, new { factor }, transaction);
    }

    [Fact]
    public void Queries_of_a_context_compute_with_the_other_numbers_in_JSON()
    {
        using var db = new Ledger(File, DatabaseServer.PostgreSql)
            .With(new() { Parts = [2], Receipt = new() { Pages = 3, Weight = 0.5, IsPaid = true, Marks = [4, 6], Zip = "12345" } }, new());
        var (ids, zip, fee) = (new[] { 1, 5 }, "12345", 1m);
        IQueryable<Payment>[] queries =
        [
            db.Payments.Where(p => p.Receipt!.Pages * p.Receipt.Weight > 1), db.Payments.Where(p => p.Receipt!.IsPaid == (p.Count == 0)),
            db.Payments.Where(p => p.Receipt!.Marks.Sum() == 10), db.Payments.Where(p => p.Receipt!.Marks.Any(mark => mark + 1 > 6)),
            db.Payments.Where(p => p.Receipt!.Marks[1] > 5 && p.Receipt.Fee < fee), db.Payments.Where(p => p.Receipt!.Zip == zip),
            db.Payments.Where(p => p.Receipt!.Marks.Distinct().Sum() == 10), db.Payments.Where(p => p.Parts.Distinct().Sum() > 1),
            db.Payments.Where(p => p.Receipt!.Marks.Take(1).Any(mark => mark > 3)),
            db.Payments.Where(p => EF.Parameter(ids).Contains(p.Count + p.Id)),
            db.Payments.FromSql($"SELECT * FROM Payments WHERE Receipt ->> 'Zip' = {zip}"),
        ];
        Assert.All(queries, query => Assert.Equal([1], query.Select(p => p.Id)));
    }

    [Fact]
    public void A_decimal_in_JSON_keeps_its_places_and_may_be_written_as_a_number()
    {
        using var db = new Ledger(File, DatabaseServer.PostgreSql).With(new Payment { Receipt = new() { Fee = 10.00m } });
        Assert.Equal("10.00", db.Payments.Select(p => p.Receipt!.Fee.ToString()).Single());
        db.Database.ExecuteSqlRaw("UPDATE Payments SET Receipt = json_set(Receipt, '$.Fee', 12.5), Parts = '[1.5, 20]'");
        var payment = db.Payments.Single(p => p.Receipt!.Fee > 9m && p.Parts.Contains(20.0m));
        Assert.Equal([12.5m, 1.5m, 20], [payment.Receipt!.Fee, .. payment.Parts]);
    }

    [Fact]
    public void SQL_is_not_refused_without_the_rules()
    {
        using var db = new Ledger(node.NewDatabase(), null).With(new Payment { Amount = 1.25m });
        Assert.Equal("real", db.Database.GetDbConnection().ExecuteScalar<string>("SELECT typeof(Amount * 2) FROM Payments"));
        Assert.Equal(1, db.Database.ExecuteSql($"UPDATE Payments SET Amount = Amount + {1.5m}, Count = Parts ->> 0 IS NULL"));
    }

    /// <summary>Before an upgrade, compare SQLite's opcodes with those in Instruction and DecimalFlow.</summary>
    [Fact]
    public void SQLite_is_the_version_whose_bytecode_the_check_knows()
    {
        using var connection = TestNode.Open(node.NewDatabase());
        Assert.StartsWith("3.53.", connection.ExecuteScalar<string>("SELECT sqlite_version()"));
    }

    public void Dispose() => _folder.Dispose();

    private static string RefusalOf(Func<int> run) => Assert.ThrowsAny<SqliteException>(() => run()).Message;

    private static Ledger Filled(string place)
    {
        var db = new Ledger(place, DatabaseServer.PostgreSql).With(
            new() { Id = 1, Amount = 10, Count = 3, Payer = "a", Parts = [0.1m, 0.2m], Receipt = new() { Fee = 9.2m } },
            new() { Id = 2, Amount = 0.1m, Count = 3, Payer = "b", Receipt = new() { Fee = 0.1m } },
            new() { Id = 3, Amount = 0.2m, Count = 1, Payer = "b" }, new() { Id = 4, Amount = 100, Count = 1, Payer = "a" });
        db.Database.ExecuteSqlRaw(Schema);
        return db;
    }
}
