using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class ClusterSqliteBatchTests(TestNode node)
{
    private const string Insert = "INSERT INTO t VALUES(@v), (-@v)";

    [Fact]
    public async Task Commands_have_their_own_parameters_counts_and_results_and_share_one_request()
    {
        using var relay = new Relay(node.Address);
        using var db = TestNode.Open(node.NewDatabase() + relay.Setting);
        db.Execute("CREATE TABLE t(v UNIQUE)");
        using var batch = BatchOf(db, (Insert, 1), ("", 0), ($"{Insert}; DELETE FROM t WHERE v < 0", 2), ("SELECT sum(v) + @v FROM t", 4));
        int before = relay.Pipelines;
        Assert.Equal((7L, 1), (await batch.ExecuteScalarAsync(), relay.Pipelines - before));
        Assert.Equal([2, -1, 4, -1], batch.BatchCommands.Select(command => command.RecordsAffected));
    }

    [Fact]
    public void An_error_names_its_command_and_ends_the_batch_but_not_its_transaction()
    {
        using var db = TestNode.Open(node.NewDatabase());
        db.Execute("CREATE TABLE t(v UNIQUE)");
        using var transaction = db.BeginTransaction();
        using var batch = BatchOf(db, (Insert, 1), (Insert, 1), (Insert, 2));
        Assert.Same(batch.BatchCommands[1], Assert.Throws<ClusterSqliteException>(() => batch.ExecuteNonQuery()).BatchCommand);
        Assert.Equal([2, -1, -1], batch.BatchCommands.Select(command => command.RecordsAffected));
        transaction.Commit();
        Assert.Equal([-1, 1], db.Query<int>("SELECT v FROM t ORDER BY v"));
    }

    private static DbBatch BatchOf(DbConnection db, params (string Sql, int Value)[] commands)
    {
        var batch = db.CreateBatch();
        foreach (var (sql, value) in commands)
        {
            var command = batch.CreateBatchCommand();
            command.CommandText = sql;
            command.Parameters.Add(new SqliteParameter("v", value));
            batch.BatchCommands.Add(command);
        }

        return batch;
    }
}
