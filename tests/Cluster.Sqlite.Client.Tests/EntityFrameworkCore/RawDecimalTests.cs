using Cluster.TestSupport;
using Dapper;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

/// <summary>Decimals in hand-written SQL, with another server's rules.</summary>
[Collection(nameof(TestNode))]
public sealed class RawDecimalTests(TestNode node) : IDisposable
{
    /// <summary>Each query with its result. The parameter is 9.</summary>
    private static readonly (string Sql, int[] Result)[] Queries =
    [
        ("SELECT Id FROM Payments GROUP BY Id HAVING sum(\"Amount\") > @d", [1, 4]),
        ("SELECT Id FROM Payments GROUP BY Id HAVING ef_sum(Amount) > 9 AND count(*) < @d", [1, 4]),
        ("SELECT min(Id) FROM Payments GROUP BY Payer HAVING sum(Amount) FILTER (WHERE Id > 0) = 0.3 OR avg(Amount) = 55", [1, 2]),
        ("SELECT Id FROM Payments GROUP BY Id ORDER BY ef_sum(Amount * 9.5) DESC", [4, 1, 3, 2]),
        ("SELECT Id FROM Payments WHERE\"Amount\"-1>@d", [4]),
        ("SELECT Id FROM Payments p WHERE p.Amount * p.[Count] < @d AND 1 - -p.Amount * 2 = 1.2", [2]),
        ("SELECT Id FROM Payments WHERE (Amount + 0.1) * 3 BETWEEN 0.6 AND 0.9", [2, 3]),
        ("SELECT Id FROM Payments WHERE ef_multiply(Amount, Count) > 9", [1, 4]),
        ("SELECT Id FROM Payments WHERE coalesce(nullif(Amount, 10), 0) > 2 OR max(Amount, 9) = 10", [1, 4]),
        ("SELECT Id FROM Payments WHERE CASE WHEN Id > 1 THEN Amount ELSE 0 END > 2", [4]),
        ("SELECT Id FROM Payments WHERE round(Amount / 8, 2) IN (0.01, 0.03) AND abs(-Amount) < 1 AND floor(Amount) = 0", [2, 3]),
        ("SELECT Id FROM Payments a WHERE (SELECT b.Amount FROM Payments AS b WHERE b.Id = a.Id) > 9", [1, 4]),
        ("SELECT Id FROM (SELECT Amount * 2 AS twice, Id FROM Payments) t WHERE t.twice + 0.1 = 0.3", [2]),
        ("WITH t AS (SELECT Amount, Id FROM Payments) SELECT Id FROM t WHERE Amount IN (SELECT Amount * 2 FROM Payments)", [3]),
        ("SELECT Count / 2 FROM Payments WHERE EXISTS (SELECT Amount FROM Payments) AND Id = 1 -- Amount * 2", [1]),
        ("SELECT sum(Amount > 9) / 3 FROM Payments", [0]),
        ("SELECT Id FROM Payments WHERE 'Amount * 2''' || /* Amount + */ Amount = 'Amount * ' || '2''10.00'", [1]),
    ];

    private readonly TemporaryFolder _folder = new();

    [Fact]
    public void Dapper_computes_exactly_and_compares_numbers()
    {
        using var db = Filled(node.NewDatabase());
        using var connection = TestNode.Open(db.Database.GetConnectionString()!);
        Assert.All(Queries, query => Assert.Equal(query.Result, connection.Query<int>(query.Sql, new { d = 9m })));
        Assert.Equal(110.3m, connection.ExecuteScalar<decimal>("SELECT sum(Amount) FROM Payments"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_context_computes_exactly_and_compares_numbers(bool isFile)
    {
        using var db = Filled(isFile ? $"Data Source={_folder.Path}/ledger.db;Pooling=false" : node.NewDatabase());
        Assert.All(Queries, query => Assert.Equal(query.Result, db.Database.SqlQueryRaw<int>(query.Sql.Replace("@d", "{0}"), 9m).ToList()));
        var above = db.Payments.FromSql($"SELECT * FROM Payments WHERE Amount - 1 > {9m}");
        Assert.Equal([4], above.Where(p => p.Amount > 1).Select(p => p.Id));
        Assert.Equal(4, Assert.Single(above.ToList()).Id);
        Assert.Equal(0, db.Database.ExecuteSql($"UPDATE Payments SET Count = 0 WHERE Id = 1 AND Amount + 1 <= {3m}"));
        db.Database.ExecuteSql($"UPDATE Payments SET Amount = round(Amount * {1.075m}, 2) WHERE Id = 3");
        db.Database.ExecuteSql($"UPDATE Payments SET Amount = Amount + {0.2m} WHERE Id = 2");
        Assert.Equal([10, 0.3m, 0.22m, 100], db.Payments.OrderBy(p => p.Id).Select(p => p.Amount));
    }

    [Fact]
    public void SQL_stays_as_it_is_without_the_rules()
    {
        using var db = new Ledger(node.NewDatabase(), null).With(new Payment { Amount = 1.25m });
        Assert.Equal("real", db.Database.GetDbConnection().ExecuteScalar<string>("SELECT typeof(Amount * 2) FROM Payments"));
    }

    public void Dispose() => _folder.Dispose();

    private static Ledger Filled(string place) => new Ledger(place, DatabaseServer.PostgreSql).With(
        new() { Id = 1, Amount = 10, Count = 3, Payer = "a" }, new() { Id = 2, Amount = 0.1m, Count = 3, Payer = "b" },
        new() { Id = 3, Amount = 0.2m, Count = 1, Payer = "b" }, new() { Id = 4, Amount = 100, Count = 1, Payer = "a" });
}
