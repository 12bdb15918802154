namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class StatementTests(TestNode node)
{
    private readonly string _database = node.NewDatabase() + ";Local Reads=false";

    [Fact]
    public void A_statement_is_not_refused_for_a_schema_that_another_stream_has_changed()
    {
        using ClusterSqliteConnection one = TestNode.Open(_database), other = TestNode.Open(_database);
        one.Execute("CREATE TABLE t(a)");
        other.Execute("ALTER TABLE t ADD b");
        Assert.Equal(1, one.Execute("INSERT INTO t VALUES(1, 2)"));
        other.Execute("CREATE UNIQUE INDEX i ON t(a)");
        Assert.Equal(0, one.Execute("INSERT INTO t VALUES(1, 3) ON CONFLICT(a) DO NOTHING"));
    }

    [Fact, Trait("Tier", "2")]
    public void Deeply_nested_SQL_gets_an_error_and_the_node_goes_on()
    {
        using var db = TestNode.Open(_database);
        string sum = string.Concat(Enumerable.Repeat("+a", 900));
        var chain = Enumerable.Range(0, 400).Select(i => $"c{i} AS (SELECT (SELECT a FROM c{i + 1}){sum} AS a)");
        Assert.Contains("no such table: c400", Error($"WITH {string.Join(',', chain)} SELECT a FROM c0"));
        Assert.Contains("Recursion limit", Error($"CREATE VIEW v AS SELECT {new string('(', 1000)}1{new string(')', 1000)}"));
        var far = Enumerable.Range(0, 3000).Select(i => $"c{i} AS (SELECT (SELECT a FROM c{i + 1}){sum} AS a)");
        Assert.Contains("over 100 CTEs", Error($"WITH {string.Join(',', far)} SELECT a FROM c0"));
        Assert.Contains("all views", Error($"CREATE VIEW v AS SELECT '{new string('x', 5 << 20)}'"));
        Assert.Equal(1, db.ExecuteScalar<int>("SELECT 1"));

        string Error(string sql) => Assert.Throws<ClusterSqliteException>(() => db.Execute(sql)).Message;
    }
}
