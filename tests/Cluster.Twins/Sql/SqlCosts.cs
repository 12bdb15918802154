using Cluster.Sqlite.Client;
using Cluster.Twins.Costs;
using Dapper;

namespace Cluster.Twins.Sql;

/// <summary>Statements that SQLite serves by an index, alone and in transactions.</summary>
internal static class SqlCosts
{
    private const int Rows = 500;
    private const int Calls = 30;

    private static readonly string[] Statements =
    [
        "SELECT * FROM t WHERE id = @n", "SELECT * FROM t WHERE k > @n ORDER BY k LIMIT 5", "SELECT max(k) FROM t",
        "SELECT count(*) FROM t WHERE k BETWEEN @n AND @n + 20", "INSERT INTO t(k, v) VALUES(@n, 'new') RETURNING id",
        "UPDATE t SET v = v || 'x' WHERE k = @n", "DELETE FROM t WHERE id = @n", "REPLACE INTO t VALUES(@n, @n, randomblob(3000))",
        "CREATE TABLE extra(v); DROP TABLE extra", "CREATE TEMP TABLE s AS SELECT * FROM t WHERE id = @n; DROP TABLE s",
        "BEGIN; UPDATE t SET k = k + 1 WHERE id = @n; ROLLBACK", "BEGIN; UPDATE t SET k = k + 1 WHERE id = @n; COMMIT",
    ];

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        using var meter = new Meter(run);
        string small = await FillAsync(meter.Servers, "small", Rows), large = await FillAsync(meter.Servers, "large", Meter.Factor * Rows);
        await meter.ProveAsync("a scan of a table", () => ExecuteAsync(large, "SELECT count(*) FROM t WHERE v LIKE '%missing'", 0));
        for (int call = 0; call < Calls; call++)
        {
            var (sql, n) = (random.Pick(Statements), random.Next(Rows));
            await meter.CompareAsync($"{sql} with {n}", small, large, database => ExecuteAsync(database, sql, n));
        }
    }

    private static async Task<string> FillAsync(Servers servers, string name, int rows)
    {
        string database = $"{servers.Sql(name, 0)};Create=true;Local Reads=false";
        const string Fill = """
            DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY KEY, k, v); CREATE INDEX by_k ON t(k);
            WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < @n) INSERT INTO t SELECT i, i, printf('%.900c', 'v') FROM n
            """;
        await ExecuteAsync(database, Fill, rows);
        return database;
    }

    private static async Task ExecuteAsync(string database, string sql, int n)
    {
        await using var connection = new ClusterSqliteConnection(database);
        await connection.QueryAsync(sql, new { n });
    }
}
