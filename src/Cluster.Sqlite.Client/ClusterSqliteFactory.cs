using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>For <see cref="DbProviderFactories"/>, and for a <see cref="DbDataSource"/>.</summary>
public sealed class ClusterSqliteFactory : DbProviderFactory
{
    public static readonly ClusterSqliteFactory Instance = new();

    private ClusterSqliteFactory()
    {
    }

    public override bool CanCreateBatch => true;

    public override DbConnection CreateConnection() => new ClusterSqliteConnection();

    public override DbCommand CreateCommand() => new ClusterSqliteCommand();

    public override DbBatch CreateBatch() => new ClusterSqliteBatch();

    public override DbBatchCommand CreateBatchCommand() => new ClusterSqliteBatchCommand();

    public override DbParameter CreateParameter() => new SqliteParameter();

    public override DbConnectionStringBuilder CreateConnectionStringBuilder() => [];
}
