using Cluster.Sqlite.EntityFrameworkCore;

namespace Microsoft.EntityFrameworkCore;

public static class ClusterSqliteOptionsExtensions
{
    /// <summary>Takes the place of <c>UseSqlite</c>. The model, queries and migrations stay those of the SQLite provider.</summary>
    /// <param name="connectionString">
    /// Such as <c>Hosts=db1,db2,db3;Database=app</c>. With <c>Data Source=app.db</c>, this call is <c>UseSqlite</c>.
    /// </param>
    public static DbContextOptionsBuilder UseClusterSqlite(
        this DbContextOptionsBuilder options, string? connectionString, Action<SqliteDbContextOptionsBuilder>? configure = null) =>
        Redirect(options).UseSqlite(connectionString, configure);

    /// <summary>Uses a connection that the caller disposes, for example to share its transaction.</summary>
    public static DbContextOptionsBuilder UseClusterSqlite(
        this DbContextOptionsBuilder options, ClusterSqliteConnection connection,
        Action<SqliteDbContextOptionsBuilder>? configure = null) =>
        Redirect(options).UseSqlite(connection, configure);

    /// <inheritdoc cref="UseClusterSqlite(DbContextOptionsBuilder, string, Action{SqliteDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseClusterSqlite<TContext>(
        this DbContextOptionsBuilder<TContext> options, string? connectionString, Action<SqliteDbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => Redirect(options).UseSqlite(connectionString, configure);

    /// <inheritdoc cref="UseClusterSqlite(DbContextOptionsBuilder, ClusterSqliteConnection, Action{SqliteDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseClusterSqlite<TContext>(
        this DbContextOptionsBuilder<TContext> options, ClusterSqliteConnection connection,
        Action<SqliteDbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => Redirect(options).UseSqlite(connection, configure);

    private static T Redirect<T>(T options)
        where T : DbContextOptionsBuilder
    {
        Redirection.AddTo(options);
        return options;
    }
}
