using Cluster.Client;
using Cluster.Sqlite.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Runs EF Core's SQLite provider on a database of a <see cref="ClusterClient"/>.</summary>
public static class ClusterClientContextExtensions
{
    /// <summary>Adds a scoped context and the health check of its database.</summary>
    /// <param name="configure">Adds interceptors or services. <c>UseSqlite(sqlite => …)</c> sets the provider's options.</param>
    public static ClusterClientBuilder AddDbContext<TContext>(
        this ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        builder.Services.AddDbContext<TContext>(OptionsOf(builder, database, configure));
        return builder.AddDatabaseCheck(database);
    }

    /// <summary>Adds a pooled context and the health check of its database.</summary>
    /// <inheritdoc cref="AddDbContext" path="/param"/>
    public static ClusterClientBuilder AddDbContextPool<TContext>(
        this ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(database);
        builder.Services.AddDbContextPool<TContext>(OptionsOf(builder, database, configure));
        return builder.AddDatabaseCheck(database);
    }

    /// <summary>Takes the place of <c>UseSqlite</c>, as for a factory. It adds no health check.</summary>
    public static DbContextOptionsBuilder UseClusterSqlite(
        this DbContextOptionsBuilder options, ClusterClient client, string database,
        Action<SqliteDbContextOptionsBuilder>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        Redirection.AddTo(options.UseSqlite(client.GetDatabase(database).ConnectionString, configure));
        return options;
    }

    /// <inheritdoc cref="UseClusterSqlite(DbContextOptionsBuilder, ClusterClient, string, Action{SqliteDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseClusterSqlite<TContext>(
        this DbContextOptionsBuilder<TContext> options, ClusterClient client, string database,
        Action<SqliteDbContextOptionsBuilder>? configure = null)
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)UseClusterSqlite((DbContextOptionsBuilder)options, client, database, configure);

    private static Action<IServiceProvider, DbContextOptionsBuilder> OptionsOf(
        ClusterClientBuilder builder, string database, Action<DbContextOptionsBuilder>? configure) => (services, options) =>
    {
        options.UseSqlite(builder.ClientIn(services).GetDatabase(database).ConnectionString);
        configure?.Invoke(options);
        Redirection.AddTo(options);
    };
}
